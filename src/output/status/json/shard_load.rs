//! The load of the shards in the JSON API.

use serde_json::{Value as Json, json};

use crate::status::ClusterStatus;
use crate::status::facts::shard_row::{ShardRow, list_rows};
use crate::status::facts::shards::group_by_shard;
use rce_trackers::load::{CommandTime, Figure, STEP_SECONDS, ShardSeries};

/// Returns the text of the reply. Each shard is turned into text separately, because 500 shards would take ten megabytes as JSON
/// values.
pub(super) fn render_shards(status: &ClusterStatus<'_>, version: u32) -> String {
    let series = status.result.map(|result| &result.history.shard_series);
    let steps = series.map_or(0, ShardSeries::count_steps);
    let start =
        Json::from(series.map(|series| status.now.to_wall_time(series.find_start(steps)).as_seconds()));
    let name = Json::from(status.name);
    let stale = status.is_stale();

    let mut text = format!(
        r#"{{"version":{version},"name":{name},"stale":{stale},"start":{start},"step_seconds":{STEP_SECONDS},"shards":["#
    );
    if let Some(result) = status.result {
        for (index, row) in list_rows(result, &group_by_shard(&result.view), steps).iter().enumerate() {
            if index > 0 {
                text.push(',');
            }
            text.push_str(&row_to_json(row).to_string());
        }
    }
    text + "]}\n"
}

fn row_to_json(row: &ShardRow<'_>) -> Json {
    let to_json =
        |it: &CommandTime| json!({ "command": it.name, "time_ratio": (it.share * 1e6).round() / 1e6 });
    let mut json = json!({
        "shard": &*row.shard.name,
        "primary": &*row.primary.label,
        "slots": row.shard.slots.to_string(),
        "up": row.latest.is_up(),
        "commands": row.commands.iter().map(to_json).collect::<Json>(),
        "replica_commands": row.replica_commands.iter().map(|(command, _)| to_json(command)).collect::<Json>(),
        "history": { "up": row.points.iter().map(|point| point.is_up()).collect::<Json>() },
    });

    for figure in Figure::ALL {
        let key = match figure {
            Figure::Requests => "requests_per_second",
            Figure::Failed => "failed_ratio",
            Figure::Response => "response_seconds",
            Figure::Ping => "ping_max_seconds",
            Figure::Busy => "busy_ratio",
            Figure::ShardPing | Figure::ShardBusy | Figure::SentBytes => continue,
        };
        json[key] = row.latest.get(figure).into();
        json["history"][key] = row.points.iter().map(|point| point.get(figure)).collect();
    }
    json
}
