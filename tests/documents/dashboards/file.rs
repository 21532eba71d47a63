//! Reads the generated dashboards.

use std::fs;
use std::iter::once;
use std::sync::LazyLock;

use serde_json::Value;

use crate::links_and_commands::reader::absolute;

/// One of `dashboards/*.json`.
pub(crate) struct Dashboard {
    /// File name without its ending.
    pub(crate) name: &'static str,
    /// Its content.
    pub(crate) json: Value,
}

/// The file names of the dashboards, without their ending.
pub(crate) const NAMES: [&str; 3] = ["fleet", "cluster", "node"];

pub(crate) fn all_dashboards() -> &'static [Dashboard] {
    static ALL: LazyLock<[Dashboard; 3]> = LazyLock::new(|| {
        NAMES.map(|name| Dashboard { name, json: serde_json::from_str(&read(name)).unwrap() })
    });
    &*ALL
}

impl Dashboard {
    /// All panels, with rows and the content of closed rows, in the order of the file.
    pub(crate) fn all_panels(&self) -> Vec<Panel<'_>> {
        let panels =
            list(&self.json["panels"]).iter().flat_map(|panel| once(panel).chain(list(&panel["panels"])));
        panels.map(|json| Panel { dashboard: self.name, json }).collect()
    }

    /// Panels that show data.
    pub(crate) fn data_panels(&self) -> Vec<Panel<'_>> {
        let mut panels = self.all_panels();
        panels.retain(|panel| panel.panel_type() != "row");

        assert!(!panels.is_empty(), "{} has no panels", self.name);
        panels
    }

    pub(crate) fn variables(&self) -> &[Value] {
        list(&self.json["templating"]["list"])
    }

    /// The operator with which queries must match a variable. A variable with a single value needs `=`: Grafana escapes
    /// regular expressions only where several values can be chosen, and `[::1]:6379` is not a regular expression that
    /// matches itself.
    pub(crate) fn operator(&self, variable: &str) -> &'static str {
        if variable == "job" || (variable.starts_with("redis_") && self.name == "fleet") { "=~" } else { "=" }
    }

    pub(crate) fn annotations(&self) -> &[Value] {
        list(&self.json["annotations"]["list"])
    }

    /// Queries of panels and annotations, each with its location.
    pub(crate) fn queries(&self) -> Vec<(String, String)> {
        let of_panels = self.data_panels().into_iter().flat_map(|panel| {
            let at = panel.location();
            let targets = panel.targets().iter();
            targets.map(move |target| (format!("{at} {}", panel.name_query(target)), text(&target["expr"])))
        });
        let of_annotations = self.annotations().iter().map(|annotation| {
            (format!("{}: annotation {}", self.name, text(&annotation["name"])), text(&annotation["expr"]))
        });

        of_panels.chain(of_annotations).map(|(at, expr)| (at, expr.replace("$objective", "99.9"))).collect()
    }
}

/// One panel.
#[derive(Clone, Copy)]
pub(crate) struct Panel<'a> {
    dashboard: &'static str,
    /// Its content.
    pub(crate) json: &'a Value,
}

impl<'a> Panel<'a> {
    /// Its location, for messages.
    pub(crate) fn location(self) -> String {
        format!("{}: {}", self.dashboard, self.title())
    }

    /// The title of the column that has the values of a query, or else the letter of the query.
    fn name_query(self, target: &'a Value) -> &'a str {
        let id = text(&target["refId"]);
        let organize = list(&self.json["transformations"]).last().unwrap_or(&Value::Null);
        organize["options"]["renameByName"][format!("Value #{id}")].as_str().unwrap_or(id)
    }

    pub(crate) fn panel_type(self) -> &'a str {
        text(&self.json["type"])
    }

    pub(crate) fn title(self) -> &'a str {
        text(&self.json["title"])
    }

    pub(crate) fn description(self) -> &'a str {
        text(&self.json["description"])
    }

    /// Its queries.
    pub(crate) fn targets(self) -> &'a [Value] {
        list(&self.json["targets"])
    }

    /// Overrides of single columns or series: property and value.
    pub(crate) fn overrides(self) -> impl Iterator<Item = (&'a str, &'a Value)> {
        let overrides = list(&self.json["fieldConfig"]["overrides"]).iter();
        overrides
            .flat_map(|over| list(&over["properties"]))
            .map(|property| (text(&property["id"]), &property["value"]))
    }

    /// Every value of an option: the default and those of single columns.
    pub(crate) fn options(self, name: &str) -> Vec<&'a Value> {
        let default = &self.json["fieldConfig"]["defaults"][name];
        let of_columns = self.overrides().filter(|(id, _)| *id == name).map(|(_, value)| value);
        Some(default).into_iter().filter(|value| !value.is_null()).chain(of_columns).collect()
    }

    /// Codes of the checks whose runbooks it links to.
    pub(crate) fn checks(self) -> Vec<&'a str> {
        let links = list(&self.json["links"]).iter();
        links.filter_map(|link| text(&link["title"]).strip_prefix("Runbook: ")).collect()
    }
}

/// The items of a list; none for any other value.
pub(crate) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// A text; empty for any other value.
pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Reads the file of a dashboard.
pub(crate) fn read(name: &str) -> String {
    fs::read_to_string(absolute(path(name))).unwrap()
}

/// Path of a dashboard's file in the repository.
pub(crate) fn path(name: &str) -> String {
    format!("dashboards/{name}.json")
}
