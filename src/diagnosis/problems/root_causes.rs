//! Sorts the firing checks under their root causes, as the pages and the dashboards list them.

use super::Problems;
use crate::checks::CheckResult;

/// A firing check that is not a consequence of another, with its consequences.
pub struct RootCause<'a> {
    /// The root cause.
    pub check_result: &'a CheckResult,
    /// The firing checks that the root cause explains, directly or through other checks.
    pub consequences: Vec<&'a CheckResult>,
}

impl Problems {
    /// Lists the root causes among the firing checks, the most urgent first. A check counts as a consequence if all its findings are.
    pub fn list_root_causes(&self) -> Vec<RootCause<'_>> {
        let mut roots = Vec::new();
        let mut effects = Vec::new();
        for check_result in self.list_firing() {
            match self.find_root_cause(check_result) {
                Some(root) => effects.push((check_result, root)),
                None => roots.push(RootCause { check_result, consequences: Vec::new() }),
            }
        }

        for (effect, root) in effects {
            if let Some(root) = roots.iter_mut().find(|other| other.check_result.check.is(root.check)) {
                root.consequences.push(effect);
            }
        }
        roots
    }

    fn list_firing(&self) -> impl Iterator<Item = &CheckResult> {
        self.firing.iter().map(|check| &self.results[check.index])
    }

    /// Follows the chain of causes to its end; `None` if `effect` is no consequence. The chain has no cycle: a test ensures that no check
    /// explains itself through others.
    fn find_root_cause(&self, effect: &CheckResult) -> Option<&CheckResult> {
        let mut root = self.find_cause(effect)?;
        while let Some(cause) = self.find_cause(root) {
            root = cause;
        }
        Some(root)
    }

    /// Finds the most urgent check that explains findings of `effect`; `None` if one of its findings has no cause.
    fn find_cause(&self, effect: &CheckResult) -> Option<&CheckResult> {
        let mut causes = Vec::new();
        for open in self.list_findings_of(effect.check) {
            causes.push(open.explained_by?.check.code);
        }
        self.list_firing().find(|result| causes.contains(&result.check.code))
    }
}
