//! Options that Grafana accepts without an error, and then draws in another way than their names suggest. The comments name the
//! file of Grafana's source that has the behaviour.

use serde_json::Value;

use super::file::{Dashboard, Panel, all_dashboards, list, text};

fn find_panels(kind: &str) -> Vec<Panel<'static>> {
    let all = all_dashboards().iter().flat_map(Dashboard::data_panels);
    let panels: Vec<_> = all.filter(|panel| panel.panel_type() == kind).collect();
    assert!(!panels.is_empty(), "no {kind}");
    panels
}

fn read_defaults(panel: Panel<'_>) -> &Value {
    &panel.json["fieldConfig"]["defaults"]
}

#[test]
fn every_kind_of_panel_has_a_test() {
    for panel in all_dashboards().iter().flat_map(Dashboard::data_panels) {
        let at = panel.location();
        let kind = panel.panel_type();

        assert!(["state-timeline", "timeseries", "stat", "table"].contains(&kind), "{at}");
        assert_eq!(panel.json["transformations"].is_array(), kind == "table", "{at}");
    }
}

/// `TimelineChart/utils.ts` replaces values by their threshold steps if the colour comes from thresholds. It shows its own
/// message in place of `noValue`. All rows share the height, unless they have pages.
#[test]
fn timelines_show_their_mapped_states() {
    for panel in find_panels("state-timeline") {
        let at = panel.location();
        let defaults = read_defaults(panel);
        let states = defaults["mappings"][0]["options"].as_object().unwrap();

        assert_eq!(defaults["color"]["mode"], "fixed", "{at}");
        assert!(states.values().all(|state| state["color"].is_string()), "{at}");
        assert!(states.values().any(|state| state["text"] == "unknown"), "{at}");
        assert!(defaults["noValue"].is_null(), "{at}");
        assert!(panel.json["options"]["perPage"].is_u64(), "{at}");
    }
}

/// `VizLegendTable.tsx` sorts by the title of a column, and not by the id of its calculation.
#[test]
fn legends_have_values_and_the_worst_series_first() {
    for panel in find_panels("timeseries") {
        let at = panel.location();
        let legend = &panel.json["options"]["legend"];
        let title = if legend["sortDesc"] == true { "Max" } else { "Min" };

        assert_eq!(legend["showLegend"], true, "{at}");
        assert_eq!(legend["displayMode"], "table", "{at}");
        assert_eq!(legend["sortBy"], title, "{at}");
        // A command's series ends when the command is no longer called, so its last value can be old.
        let has_last = !["Duration by command, p99", "Time by command", "Costliest command by node"]
            .contains(&text(&panel.json["title"]));
        let columns = ["last", &title.to_lowercase()];
        assert_eq!(list(&legend["calcs"]), &columns[usize::from(!has_last)..], "{at}");

        // `VizLayout.tsx` gives a legend 35 % of the height. That is two series in the lowest graphs.
        assert!(panel.json["gridPos"]["h"].as_u64().is_some_and(|height| height >= 7), "{at}");
    }
}

/// `PanelDataErrorView.tsx` shows `noValue` in an empty graph.
#[test]
fn graphs_show_gaps_and_no_sums_of_peaks() {
    for panel in find_panels("timeseries") {
        let at = panel.location();
        let defaults = read_defaults(panel);
        let custom = &defaults["custom"];

        assert!(text(&defaults["noValue"]).contains("known"), "{at}");
        assert_eq!(custom["spanNulls"], false, "{at}");
        assert!(custom["drawStyle"] == "bars" || custom["stacking"].is_null(), "{at}");
    }
}

/// `fieldDisplay.ts` shows an empty result as null, without a name. `displayProcessor.ts` gives an unmapped null the colour of
/// the lowest threshold, which is often green.
#[test]
fn tiles_without_a_current_value_are_unknown() {
    for panel in find_panels("stat") {
        let at = panel.location();
        let mut mappings = list(&read_defaults(panel)["mappings"]).iter().map(|mapping| &mapping["options"]);
        let null = &mappings.find(|options| options["match"] == "null").expect(&at)["result"];

        assert_eq!(null["text"], "unknown", "{at}");
        assert_eq!(null["color"], "purple", "{at}");
        assert!(panel.targets().iter().all(|target| target["instant"] == true), "{at}");

        let is_never_empty = text(&panel.targets()[0]["expr"]).contains("vector(");
        assert!(panel.json["options"]["textMode"] != "name" || is_never_empty, "{at}");
    }
}

/// `TablePanel.tsx` shows one frame, so several queries need `merge`. `result_transformer.ts` adds the id of a query to the name of
/// its value only if there are several. `organize.ts` orders columns before it renames them; overrides and sorting come later.
#[test]
fn tables_refer_to_columns_that_exist() {
    for panel in find_panels("table") {
        let at = panel.location();
        let has_several = panel.targets().len() > 1;

        let steps = list(&panel.json["transformations"]);
        let ids: Vec<_> = steps.iter().map(|step| text(&step["id"])).collect();
        let expected: &[&str] =
            if has_several { &["sortBy", "merge", "organize"] } else { &["sortBy", "organize"] };
        assert_eq!(ids, expected, "{at}");

        let options = &steps.last().unwrap()["options"];
        let names = options["renameByName"].as_object().unwrap();
        assert!(options["indexByName"].as_object().unwrap().keys().eq(names.keys()), "{at}");

        for target in panel.targets() {
            assert_eq!(target["format"], "table", "{at}");
            assert_eq!(target["instant"], true, "{at}");

            let value =
                if has_several { format!("Value #{}", text(&target["refId"])) } else { "Value".into() };
            assert_ne!(names.contains_key(&value), options["excludeByName"][&value] == true, "{at}: {value}");
        }

        let sorted = list(&panel.json["options"]["sortBy"]).iter().map(|by| &by["displayName"]);
        let overridden =
            list(&panel.json["fieldConfig"]["overrides"]).iter().map(|it| &it["matcher"]["options"]);
        for column in sorted.chain(overridden) {
            assert!(names.values().any(|name| name == column), "{at}: {column}");
        }
    }
}

/// `displayProcessor.ts` formats a text like a number if its column has another unit than `string`. The cluster `007` is then `7`.
#[test]
fn labels_in_tables_are_not_formatted_as_numbers() {
    for panel in find_panels("table") {
        let names = &list(&panel.json["transformations"]).last().unwrap()["options"]["renameByName"];
        let labels = names.as_object().unwrap().keys().filter(|name| !name.starts_with("Value"));
        let texts = panel.overrides().filter(|(id, value)| *id == "unit" && *value == "string");

        assert_eq!(labels.count(), texts.count(), "{}", panel.location());
    }
}

/// Older versions refuse a variable as the step of an annotation. In `promlib/models/query.go`, only `$__interval` follows the
/// step that is used.
#[test]
fn annotations_cover_their_step() {
    for annotation in all_dashboards().iter().flat_map(Dashboard::annotations) {
        let expr = text(&annotation["expr"]);
        assert_eq!(annotation["step"], "1m", "{expr}");
        assert!(expr.contains("[$__interval]"), "{expr}");
    }
}
