//! Finds the state that a cluster has saved under another name. The files of other names are only read: a rollback of the
//! configuration needs them, and another exporter may still write them.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::file::read_bytes;
use super::file_name::to_file_stem;
use rce_analysis::history::StateIdentity;
use rce_cluster::model::cluster_nodes::NodeId;
use rce_cluster::model::cluster_view::is_same_cluster;
use rce_config::Cluster;

/// The state files that a directory had when clusters were last added.
#[derive(Default)]
pub(super) struct KnownFiles(Vec<KnownFile>);

struct KnownFile {
    path: PathBuf,
    stem: String,
    identity: StateIdentity,
    /// The file stems of the configured clusters that share a seed with this file.
    wanted_by: Vec<String>,
}

impl KnownFile {
    /// Whether the cluster that the file is named after is configured, and still shares a seed with the file.
    fn is_in_use(&self) -> bool {
        self.wanted_by.contains(&self.stem)
    }
}

impl KnownFiles {
    /// Reads which cluster each file is about. It leaves out the files that cannot be read.
    pub(super) fn read(directory: &Path, configured: &[Arc<Cluster>]) -> Self {
        let mut files = Vec::new();
        for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
            let name = entry.file_name();
            let path = entry.path();
            let Some(stem) = name.to_str().and_then(|name| name.strip_suffix(super::STATE_ENDING)) else {
                continue;
            };
            let Ok(Some((bytes, _))) = read_bytes(&path) else { continue };
            let Some(identity) = StateIdentity::from_bytes(&bytes) else { continue };

            let with_seed = configured.iter().filter(|cluster| cluster.has_any_seed(&identity.seeds));
            let wanted_by = with_seed.map(|cluster| to_file_stem(&cluster.name)).collect();
            files.push(KnownFile { path, stem: stem.to_owned(), identity, wanted_by });
        }
        Self(files)
    }

    /// Finds the file of another cluster name that shares a seed with this cluster; `None` if the cluster's own file is at least as new.
    pub(super) fn find_by_seeds(&self, cluster: &str) -> Option<&Path> {
        let stem = to_file_stem(cluster);
        let other = self.find_newest(&stem, |file| file.wanted_by.contains(&stem))?;
        // The own file is ignored if only other clusters share its seeds, as happens when two clusters swap their names.
        let own =
            self.0.iter().find(|file| file.stem == stem && (file.is_in_use() || file.wanted_by.is_empty()));
        own.is_none_or(|own| own.identity.polled_at < other.identity.polled_at)
            .then_some(other.path.as_path())
    }

    /// The file of another name that has most of these node ids, which are ascending.
    pub(super) fn find_by_nodes(&self, cluster: &str, ids: &[NodeId]) -> Option<&Path> {
        let file =
            self.find_newest(&to_file_stem(cluster), |file| has_same_nodes(&file.identity.node_ids, ids))?;
        Some(&file.path)
    }

    fn find_newest(&self, own_stem: &str, is_wanted: impl Fn(&KnownFile) -> bool) -> Option<&KnownFile> {
        let others = self.0.iter().filter(|file| file.stem != own_stem && !file.is_in_use());
        others.filter(|file| is_wanted(file)).max_by_key(|file| file.identity.polled_at)
    }
}

/// Whether two ascending lists of node ids are those of one cluster.
pub(super) fn has_same_nodes(one: &[NodeId], other: &[NodeId]) -> bool {
    is_same_cluster(one.iter().copied(), other.iter().copied())
}
