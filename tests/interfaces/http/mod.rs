//! Tests of the HTTP server: metrics, pages, API, access control.

mod exposition;
mod healthcheck;
mod html_pages;
mod json_api;
mod runbooks;
mod series_sets;
mod server;
mod signals;
mod web_config;
