//! Parses LATENCY HISTOGRAM: `["get", ["calls", 50, "histogram_usec", [1, 44, 2, 48, 8, 50]], …]`.

use crate::model::reply::Reply;

/// The durations of one command since the server started, or since `CONFIG RESETSTAT`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandHistogram {
    pub command: String,
    /// The buckets that have calls, ascending.
    pub buckets: Vec<Bucket>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bucket {
    /// The longest duration in the bucket, in microseconds.
    pub max_micros: u64,
    /// The calls in this bucket alone. The reply also counts those of all earlier buckets.
    pub calls: u64,
}

/// Parses the histograms in a reply. A command with an invalid histogram is left out.
pub fn parse_latency_histograms(reply: &Reply) -> Vec<CommandHistogram> {
    let parse = |(command, record): (&str, &Reply)| {
        Some(CommandHistogram { buckets: parse_buckets(record)?, command: command.to_owned() })
    };
    reply.pairs().filter_map(parse).collect()
}

fn parse_buckets(record: &Reply) -> Option<Vec<Bucket>> {
    let numbers = record.get("histogram_usec")?.array()?;
    let mut buckets = Vec::with_capacity(numbers.len() / 2);
    let mut earlier_calls = 0;

    for pair in numbers.chunks_exact(2) {
        let all_calls = pair[1].unsigned()?;
        buckets
            .push(Bucket { max_micros: pair[0].unsigned()?, calls: all_calls.checked_sub(earlier_calls)? });
        earlier_calls = all_calls;
    }
    Some(buckets)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_each_bucket_alone_and_leaves_out_counts_that_fall() {
        let text = |text: &str| Reply::Bulk(text.into());
        let record = |numbers: &[i64]| {
            let buckets = Reply::Array(numbers.iter().copied().map(Reply::Int).collect());
            Reply::Array(vec![text("calls"), Reply::Int(50), text("histogram_usec"), buckets])
        };
        let reply = Reply::Array(vec![
            text("set"),
            record(&[1, 9, 2, 8]),
            text("FT.SEARCH"),
            record(&[1, 44, 8, 50]),
        ]);

        let parsed = parse_latency_histograms(&reply);

        let buckets = vec![Bucket { max_micros: 1, calls: 44 }, Bucket { max_micros: 8, calls: 6 }];
        assert_eq!(parsed, [CommandHistogram { command: "FT.SEARCH".to_owned(), buckets }]);
    }
}
