//! What the calls of one run with `--each` share: their polls, their login, a limit on transfers, and one question to the person.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use tokio::sync::{
    Mutex, OnceCell, OwnedMutexGuard, OwnedRwLockReadGuard, OwnedSemaphorePermit, RwLock, Semaphore,
};

use super::Session;
use crate::access::Access;
use crate::error::{RepairError, Result};
use rce_cluster::model::cluster_view::ClusterView;

/// The most calls that read or write keys at the same time. Each needs memory for its buffers and for its largest key.
const MAX_TRANSFERS: usize = 3;

pub(crate) struct SharedRun {
    cluster: Mutex<SharedCluster>,
    /// Delays the common question. Each call holds this lock for reading until it has printed its announcement, or has ended.
    announcements: Arc<RwLock<()>>,
    has_agreed: OnceCell<bool>,
    /// The lock that a call holds while it changes settings of the whole cluster temporarily.
    settings: Arc<Mutex<()>>,
    transfers: Arc<Semaphore>,
    is_interrupted: AtomicBool,
}

struct SharedCluster {
    access: Access,
    /// The newest poll, and when it began.
    view: Arc<ClusterView>,
    polled_at: Option<Instant>,
    /// How often the login has been replaced so far.
    logins: usize,
    /// Whether there is no further login to try.
    is_last_login: bool,
}

/// The state that one call keeps about the shared run, with the locks that it holds.
pub(super) struct Share {
    run: Arc<SharedRun>,
    announcement: Option<OwnedRwLockReadGuard<()>>,
    asks_separately: bool,
    settings: Option<OwnedMutexGuard<()>>,
    /// The value of `SharedCluster::logins` when this call last took a login. If they differ, another call has found a new login since.
    login: usize,
}

impl SharedRun {
    pub(crate) fn new(access: Access) -> Arc<Self> {
        let cluster =
            SharedCluster { access, view: Arc::default(), polled_at: None, logins: 0, is_last_login: false };
        let transfers = Arc::new(Semaphore::new(MAX_TRANSFERS));
        Arc::new(Self {
            cluster: Mutex::new(cluster),
            announcements: Default::default(),
            has_agreed: Default::default(),
            settings: Default::default(),
            transfers,
            is_interrupted: Default::default(),
        })
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        self.is_interrupted.load(Ordering::Relaxed)
    }
}

impl Session {
    /// Makes this session one of the calls of a shared run. Each line that it prints then begins with its node.
    pub(crate) fn in_shared_run(mut self, run: &Arc<SharedRun>) -> Self {
        let announcement = Arc::clone(&run.announcements).try_read_owned().ok();
        self.share = Some(Share {
            run: Arc::clone(run),
            announcement,
            asks_separately: false,
            settings: None,
            login: 0,
        });
        self.terminal = self.terminal.with_label(&self.command.name_subject());
        self
    }

    /// Gives this call a question of its own in place of the common one, because the person may want to answer it differently.
    pub(crate) fn ask_separately(&mut self) {
        if let Some(share) = &mut self.share {
            share.asks_separately = true;
        }
    }

    /// Keeps further calls from beginning after a signal.
    pub(crate) fn record_interruption(&self, result: &Result<()>) {
        if let (Some(share), Err(RepairError::Interrupted)) = (&self.share, result) {
            share.run.is_interrupted.store(true, Ordering::Relaxed);
        }
    }

    /// Waits until no other call has temporary settings on the whole cluster. The other calls then wait until this call ends.
    /// Otherwise one call would set back a setting that another still needs.
    pub(crate) async fn reserve_settings(&mut self) {
        let Some(share) = self.share.as_mut().filter(|share| share.settings.is_none()) else { return };
        share.settings = Some(Arc::clone(&share.run.settings).lock_owned().await);
        self.look().await;
    }

    /// Waits until this call may read or write keys. While it has the permit, it must wait for no other call: neither for the
    /// common question, nor for [`Self::reserve_settings`].
    pub(crate) async fn reserve_transfer(&self) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.share.as_ref()?.run.transfers).acquire_owned().await.ok()
    }

    /// Returns a poll that began after this function was called. In a shared run, all calls that wait at the same time get the same
    /// poll.
    pub(super) async fn poll(&mut self) -> Arc<ClusterView> {
        let Some(share) = &self.share else { return self.access.poll(&self.view, &self.first_view).await };
        let wanted_at = Some(Instant::now());
        let cluster = &mut *share.run.cluster.lock().await;
        if cluster.polled_at <= wanted_at {
            let begun_at = Instant::now();
            cluster.view = cluster.access.poll(&cluster.view, &self.first_view).await;
            cluster.polled_at = Some(begun_at);
        }
        self.access = cluster.access.clone();
        Arc::clone(&cluster.view)
    }

    /// Asks whether to go on. In a shared run, the question comes once, when all calls have printed what they will do.
    pub(super) async fn ask_to_go_on(&mut self) -> Result<()> {
        let terminal = self.terminal;
        if !terminal.is_interactive() || terminal.is_dry_run {
            return terminal.ask("Go on?").await;
        }
        let Some(share) = &mut self.share else {
            return terminal.ask("Go on?").await;
        };

        // Each call holds a read lock until it has printed its announcement, so the write lock waits for all calls.
        share.announcement = None;
        drop(share.run.announcements.write().await);
        if share.asks_separately {
            return terminal.ask("Go on?").await;
        }

        let ask =
            async || terminal.without_label().ask("One answer counts for all of them. Go on?").await.is_ok();
        let has_agreed = *share.run.has_agreed.get_or_init(ask).await;
        if has_agreed { Ok(()) } else { Err(RepairError::Cancelled) }
    }

    /// Takes the login that another call has found since this attempt began, or else looks for one. Returns whether there is one.
    pub(super) async fn change_login(&mut self, error: &RepairError) -> bool {
        let Some(share) = &mut self.share else {
            return self.access.replace_login(error, self.terminal).await;
        };

        let mut cluster = share.run.cluster.lock().await;
        if cluster.logins == share.login {
            if cluster.is_last_login || !cluster.access.replace_login(error, self.terminal).await {
                cluster.is_last_login = true;
                return false;
            }
            cluster.logins += 1;
        }
        share.login = cluster.logins;
        true
    }
}
