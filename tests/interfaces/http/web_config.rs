//! Access control of the HTTP server by a web configuration file.

mod files;
mod http2;
mod http2_limits;
mod requests;
mod tls;
