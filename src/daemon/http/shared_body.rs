//! Caches a page or a JSON reply about many nodes, so that it is made once for each poll, however many people read it.

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use tokio::sync::Mutex;

use super::body::{Body, BodyError, MANY_NODES};
use rce_cluster::model::time::{MonotonicTime, Now, WallClock};
use rce_polling::poll::worker::Worker;

/// How long a cached body is served. It expires even without a new poll, because pages state how long ago something happened.
const MAX_AGE: Duration = Duration::from_secs(10);

/// What a body shows of a cluster: its name, the time of its poll, and whether that is stale.
pub(super) type ShownPoll = (Arc<str>, Option<MonotonicTime>, bool);

/// The newest body of one route, plain and compressed. Clones share it.
#[derive(Clone, Debug, Default)]
pub(super) struct SharedBody([Arc<Mutex<Option<MadeBody>>>; 2]);

#[derive(Debug)]
struct MadeBody {
    polls: Vec<ShownPoll>,
    wall_clock: WallClock,
    made_at: MonotonicTime,
    body: Body,
}

/// Describes the body that a client needs, for comparison with the cached one.
pub(super) struct Wanted {
    pub(super) polls: Vec<ShownPoll>,
    pub(super) nodes: usize,
    pub(super) now: Now,
    pub(super) gzip: bool,
}

impl SharedBody {
    /// Returns the cached body, or calls `make` if it is missing or outdated. Other clients wait meanwhile, and then share the result.
    /// Bodies about few nodes are not cached.
    pub(super) async fn get(
        &self,
        wanted: Wanted,
        make: impl FnOnce() -> String + Send + 'static,
    ) -> Result<Body, BodyError> {
        let Wanted { polls, nodes, now, gzip } = wanted;
        if nodes <= MANY_NODES {
            return Body::new(make(), gzip).map_err(|_| BodyError);
        }

        let mut last = Arc::clone(&self.0[usize::from(gzip)]).lock_owned().await;
        last.take_if(|it| {
            it.polls != polls
                || it.wall_clock != now.wall_clock
                || now.monotonic.duration_since(it.made_at) > MAX_AGE
        });
        if let Some(made) = &*last {
            return Ok(made.body.clone());
        }

        // The lock moves to the thread that makes the body, so the body is kept even if this client gives up.
        let work = move || {
            let body = Body::new(make(), gzip).map_err(|_| BodyError)?;
            *last = Some(MadeBody {
                polls,
                wall_clock: now.wall_clock,
                made_at: now.monotonic,
                body: body.clone(),
            });
            Ok(body)
        };
        AssertUnwindSafe(Worker::for_pages().run(nodes, work)).catch_unwind().await.map_err(|_| BodyError)?
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn body_is_made_again_only_for_a_new_poll_or_when_it_is_old() {
        let shared = SharedBody::default();
        let at = |seconds| MonotonicTime::default().plus(Duration::from_secs(seconds));

        // The second of the poll, the second of the request, and the second at which the body was made.
        for (poll, now, wanted) in [(0, 1, "1"), (0, 4, "1"), (5, 6, "6"), (5, 16, "6"), (5, 17, "17")] {
            let clocks = Now { monotonic: at(now), wall_clock: WallClock::default() };
            let request = Wanted {
                polls: vec![("c".into(), Some(at(poll)), false)],
                nodes: 1000,
                now: clocks,
                gzip: false,
            };

            let body = shared.get(request, move || now.to_string()).await.unwrap();

            assert_eq!(body.bytes, wanted);
        }
    }
}
