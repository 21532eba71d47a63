//! How urgent a finding is.

/// How urgent a finding is. There is no default: each check sets its severity.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize)]
pub enum Severity {
    /// Immediately: it pages the person on call.
    P1,
    /// Within one hour.
    P2,
    /// On the next business day.
    P3,
}

impl Severity {
    /// All severities, worst first.
    pub const ALL: [Self; 3] = [Self::P1, Self::P2, Self::P3];

    /// `P1`, `P2`, `P3`: value of the label `severity`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::P1 => "P1",
            Self::P2 => "P2",
            Self::P3 => "P3",
        }
    }

    /// `critical`, `warning`, `info`: label `severity` of alerts.
    pub fn alert_severity(self) -> &'static str {
        match self {
            Self::P1 => "critical",
            Self::P2 => "warning",
            Self::P3 => "info",
        }
    }
}
