//! Writes a panel in the format of Grafana. `tests/documents/dashboards/grafana.rs` has the reasons for many options.

use itertools::Itertools;
use serde_json::{Value, json};

use super::panel::{Column, ColumnSource, Look, Panel, PanelKind, Query};
use super::queries::{DashboardScope, HALF_MINUTES, needs_long_window};
use super::style::to_number;

pub(super) fn refer_to_data_source() -> Value {
    json!({ "type": "prometheus", "uid": "${datasource}" })
}

pub(super) fn build_panel(panel: &Panel, scope: DashboardScope) -> Value {
    let mut json = match panel.kind {
        PanelKind::Tile => build_tile(panel),
        PanelKind::Graph => build_graph(panel),
        PanelKind::Timeline => build_timeline(panel),
        PanelKind::Table => build_table(panel),
    };

    let links = panel.runbooks.iter().sorted().dedup().map(|code| {
        json!({ "title": format!("Runbook: {code}"), "targetBlank": true, "url": format!("${{exporter}}/runbooks/{code}") })
    });
    json["title"] = panel.title.into();
    json["description"] = describe(panel).into();
    json["datasource"] = refer_to_data_source();
    json["links"] = links.collect();
    json["targets"] = panel
        .queries
        .iter()
        .enumerate()
        .map(|(index, it)| build_target(index, it, panel.kind, scope))
        .collect();

    // The subquery has a step of 30 s. A shorter interval would make its range shorter than one step, so that it could be empty.
    let has_subquery = panel.queries.iter().any(|query| query.text.contains(HALF_MINUTES));
    // These graphs read the series of all nodes. Each point covers a minute, so more points would cost time and show nothing new.
    let is_costly = scope == DashboardScope::Cluster && panel.kind == PanelKind::Graph;
    if has_subquery || is_costly {
        json["interval"] = "30s".into();
    }
    json
}

fn describe(panel: &Panel) -> String {
    let mut keys = panel.style.limits.to_vec();
    keys.extend(panel.columns.iter().flat_map(|column| column.style.limits));
    for query in &panel.queries {
        if let Look::Styled(style) = query.look {
            keys.extend(style.limits);
        }
    }

    if keys.is_empty() {
        return panel.description.clone();
    }
    format!("{} Colours follow the default of `{}`.", panel.description, keys.join("`, `"))
}

/// The letter by which Grafana refers to a query.
///
/// # Panics
/// A panel has more queries than there are letters. The panels are fixed, so `make docs` shows this mistake.
fn name_query(index: usize) -> String {
    let Some(letter) = ('A'..='Z').nth(index) else {
        panic!("a panel has {} queries or more, expected at most 26", index + 1);
    };
    letter.into()
}

fn build_target(index: usize, query: &Query, kind: PanelKind, scope: DashboardScope) -> Value {
    let is_instant = matches!(kind, PanelKind::Tile | PanelKind::Table);
    let mut target = json!({ "refId": name_query(index), "datasource": refer_to_data_source(), "expr": scope.expand(&query.text),
        "instant": is_instant, "range": !is_instant });

    if kind == PanelKind::Table {
        target["format"] = "table".into();
    }
    if !query.legend.is_empty() {
        target["legendFormat"] = query.legend.as_str().into();
    }
    if !is_instant {
        // Grafana makes the window four times as long as this step.
        target["interval"] = if needs_long_window(&query.text) { "30s" } else { "$min_step" }.into();
    }
    target
}

fn build_override(matcher: &str, name: &str, options: &Value) -> Value {
    let properties =
        options.as_object().into_iter().flatten().map(|(id, value)| json!({ "id": id, "value": value }));
    json!({ "matcher": { "id": matcher, "options": name }, "properties": Value::from_iter(properties) })
}

fn override_series(panel: &Panel) -> Vec<Value> {
    let mut overrides = Vec::new();
    for (index, query) in panel.queries.iter().enumerate() {
        let options = match query.look {
            Look::Plain | Look::Legend => continue,
            Look::Line(color) => json!({
                "color": { "mode": "fixed", "fixedColor": color },
                "custom.lineStyle": { "fill": "dash", "dash": [10, 10] },
                "custom.hideFrom": { "legend": true, "tooltip": false, "viz": false },
                "custom.showPoints": "never",
            }),
            Look::Thin => json!({ "custom.lineWidth": 1, "custom.showPoints": "never" }),
            Look::Dots => json!({ "custom.drawStyle": "points", "custom.pointSize": 6 }),
            Look::Bars => {
                json!({ "custom.drawStyle": "bars", "custom.fillOpacity": 60, "custom.showPoints": "never" })
            }
            Look::Styled(style) => style.to_options(false),
        };
        overrides.push(build_override("byFrameRefID", &name_query(index), &options));
    }
    overrides
}

fn build_tile(panel: &Panel) -> Value {
    let mut defaults = panel.style.to_options(false);
    let unknown = json!({ "type": "special", "options": { "match": "null", "result": { "color": "purple", "text": "unknown" } } });
    defaults["mappings"] =
        defaults["mappings"].as_array().into_iter().flatten().cloned().chain([unknown]).collect();
    defaults["color"] = json!({ "mode": "thresholds" });
    defaults["noValue"] = "unknown".into();

    let text_mode = match panel.queries.first() {
        Some(Query { look: Look::Legend, .. }) => "name",
        Some(query) if !query.legend.is_empty() => "value_and_name",
        _ => "value",
    };
    json!({
        "type": "stat",
        "fieldConfig": { "defaults": defaults, "overrides": override_series(panel) },
        "options": {
            "colorMode": if panel.style.is_always_judged() { "background" } else { "value" },
            "graphMode": "none",
            "justifyMode": "center",
            "orientation": "vertical",
            "reduceOptions": { "calcs": ["lastNotNull"], "fields": "", "values": false },
            "text": { "titleSize": 13, "valueSize": 26 },
            "textMode": text_mode,
            "wideLayout": false,
        },
    })
}

fn build_graph(panel: &Panel) -> Value {
    let mut defaults = panel.style.to_options(false);
    defaults["color"] = json!({ "mode": "palette-classic" });
    defaults["noValue"] = panel.if_empty.into();

    // Without a soft maximum, the axis of a graph of zeros goes up to 100.
    let soft_max = match defaults["unit"].as_str() {
        Some("s" | "percentunit") => 0.01,
        Some("decbytes" | "Bps") => 1000.0,
        _ => 1.0,
    };
    defaults["custom"] = json!({ "axisSoftMin": 0, "axisSoftMax": to_number(soft_max), "drawStyle": "line", "fillOpacity": 0, "lineWidth": 2,
        "pointSize": 3, "showPoints": "auto", "spanNulls": false });

    let worst = if panel.is_low_bad { "Min" } else { "Max" };
    let calculations = Vec::from_iter(
        panel.has_last_value.then(|| "last".to_owned()).into_iter().chain([worst.to_lowercase()]),
    );
    json!({
        "type": "timeseries",
        "fieldConfig": { "defaults": defaults, "overrides": override_series(panel) },
        "options": {
            "legend": { "calcs": calculations, "displayMode": "table", "placement": "bottom", "showLegend": true,
                "sortBy": worst, "sortDesc": !panel.is_low_bad },
            "tooltip": { "maxHeight": 400, "mode": "multi", "sort": "desc" },
        },
    })
}

fn build_timeline(panel: &Panel) -> Value {
    let mut defaults = panel.style.to_options(false);
    defaults["color"] = json!({ "mode": "fixed", "fixedColor": "text" });
    defaults["custom"] = json!({ "fillOpacity": 80, "lineWidth": 0 });
    json!({
        "type": "state-timeline",
        "fieldConfig": { "defaults": defaults, "overrides": [] },
        "options": { "alignValue": "left", "legend": { "showLegend": false }, "mergeValues": true, "perPage": 12, "rowHeight": 0.85,
            "showValue": "auto", "tooltip": { "mode": "single", "sort": "none" } },
    })
}

fn build_table(panel: &Panel) -> Value {
    let has_several = panel.queries.len() > 1;
    let name_values =
        |index| if has_several { format!("Value #{}", name_query(index)) } else { "Value".to_owned() };

    let mut organized = json!({ "excludeByName": { "Time": true, "position": true, "redis_shard": true } });
    for index in 0..panel.queries.len() {
        organized["excludeByName"][name_values(index)] = true.into();
    }
    for (position, column) in panel.columns.iter().enumerate() {
        let field = match column.source {
            ColumnSource::Label(label) => label.to_owned(),
            ColumnSource::Query(index) => name_values(index),
        };
        organized["excludeByName"][&field] = false.into();
        organized["indexByName"][&field] = position.into();
        organized["renameByName"][&field] = column.title.into();
    }

    let mut transformations =
        vec![json!({ "id": "sortBy", "options": { "sort": [{ "field": "position" }] } })];
    if has_several {
        transformations.push(json!({ "id": "merge", "options": {} }));
    }
    transformations.push(json!({ "id": "organize", "options": organized }));

    let order = panel
        .order
        .iter()
        .map(|title| json!({ "displayName": title.trim_start_matches('-'), "desc": title.starts_with('-') }));
    json!({
        "type": "table",
        "fieldConfig": {
            "defaults": { "color": { "mode": "thresholds" }, "noValue": panel.if_empty, "custom": { "align": "auto", "cellOptions": { "type": "auto" } } },
            "overrides": Value::from_iter(panel.columns.iter().map(override_column)),
        },
        "options": { "cellHeight": "sm", "showHeader": true, "sortBy": Value::from_iter(order) },
        "transformations": transformations,
    })
}

fn override_column(Column { title, width, style, source }: &Column) -> Value {
    let mut options = style.to_options(true);
    options["noValue"] = "-".into();
    if *width > 0 {
        options["custom.width"] = (*width).into();
    }

    if style.is_judged() || !style.limits.is_empty() {
        options["custom.cellOptions"] = json!({ "type": "color-background", "mode": "basic" });
    } else if style.is_prose {
        options["custom.inspect"] = true.into();
    } else if matches!(source, ColumnSource::Label(_)) {
        options["custom.filterable"] = true.into();
    }

    build_override("byName", title, &options)
}
