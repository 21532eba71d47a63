//! What a fault costs clients: the share of the slots that it affects, and the share of the commands.

use std::fmt;

use super::formats::format_percent;
use super::slots::SlotSet;

/// Commands per second that each replica sends to its primary (`REPLCONF ACK`), which counts them as processed.
pub const COMMANDS_OF_REPLICA: f64 = 1.0;

/// How clients notice a fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Commands on the slots fail.
    CommandsFail,
    /// Two primaries accept writes to the slots, and those of one will be lost.
    TwoPrimaries,
    /// Commands work, but are redirected, or fail if they use several keys.
    Redirected,
    /// Clients fail if they open a new connection or follow a redirect. Clients with an open connection to the owner are served.
    NewClientsFail,
}

impl Effect {
    /// The effects on the cluster as a whole that are exported as metrics.
    pub const EXPORTED: [Self; 2] = [Self::CommandsFail, Self::TwoPrimaries];

    /// Value of the label `effect`, and of the key `effect` in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::CommandsFail => "commands_fail",
            Self::TwoPrimaries => "two_primaries",
            Self::Redirected => "redirected",
            Self::NewClientsFail => "new_clients_fail",
        }
    }
}

/// Commands per second that clients sent to some slots before a fault.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct CommandShare {
    /// Share of all commands of the cluster, 0 to 1.
    pub ratio: f64,
    /// Commands per second.
    pub per_second: f64,
}

/// What a fault costs clients now.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Impact {
    /// How clients notice the fault.
    pub effect: Effect,
    /// Affected share of the 16384 slots, 0 to 1.
    pub slots_ratio: f64,
    /// The commands that clients sent to these slots before the fault; `None` if that is not known. In the impact of a whole cluster,
    /// requests that fail on other slots are included.
    pub commands: Option<CommandShare>,
}

impl Impact {
    /// Whether the effect concerns any slots or commands.
    pub fn is_present(&self) -> bool {
        self.slots_ratio > 0.0 || self.commands.is_some_and(|share| share.ratio > 0.0)
    }

    /// The impact on clients that connect or follow a redirect. How many commands they would send is not known.
    pub fn on_new_clients(slots: &SlotSet) -> Self {
        Self { effect: Effect::NewClientsFail, slots_ratio: slots.share(), commands: None }
    }

    /// The affected share of all commands; `None` if it is not known. If all slots fail or have two primaries, it is 1 even without a
    /// measured rate.
    pub fn commands_ratio(&self) -> Option<f64> {
        let affects_all = self.slots_ratio >= 1.0 && Effect::EXPORTED.contains(&self.effect);
        self.commands.map(|commands| commands.ratio).or(affects_all.then_some(1.0))
    }

    /// The share of commands for a sentence; `None` if the affected slots were idle, because "0 % of commands fail" would read as good news.
    pub fn commands_to_show(&self) -> Option<CommandShare> {
        self.commands.filter(|commands| commands.ratio > 0.0 || self.slots_ratio <= 0.0)
    }

    /// Whether the impact is unknown: no slot is affected for certain, and the share of commands was not measured.
    pub fn is_unknown(&self) -> bool {
        self.slots_ratio <= 0.0 && self.commands.is_none()
    }
}

/// Writes one sentence without a full stop: `31 % of commands fail`.
impl fmt::Display for Impact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let slots = format_percent(self.slots_ratio);
        let effect = match self.effect {
            Effect::CommandsFail => "fail",
            Effect::TwoPrimaries => "go to two primaries",
            Effect::Redirected => "may be redirected or fail",
            Effect::NewClientsFail => {
                return write!(
                    f,
                    "New and redirected clients fail on {slots} of the slots. Open connections still work"
                );
            }
        };

        let Some(commands) = self.commands_to_show() else {
            return write!(f, "Commands on {slots} of the slots {effect}");
        };
        let share = format_percent(commands.ratio);
        let rate = commands.per_second;
        if self.effect == Effect::CommandsFail && self.slots_ratio <= 0.0 {
            write!(f, "{share} of commands fail ({rate:.1}/s)")
        } else if self.effect == Effect::CommandsFail && self.slots_ratio >= 1.0 {
            write!(f, "{share} of commands fail ({rate:.0}/s before the fault)")
        } else if self.effect == Effect::CommandsFail {
            write!(f, "{share} of commands fail, on {slots} of the slots ({rate:.0}/s before the fault)")
        } else {
            write!(f, "{share} of commands, on {slots} of the slots, {effect}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_the_share_of_commands_only_if_it_is_known() {
        let commands = Some(CommandShare { ratio: 0.312, per_second: 4210.4 });
        let known = Impact { effect: Effect::CommandsFail, slots_ratio: 1.0 / 3.0, commands };

        assert_eq!(
            known.to_string(),
            "31 % of commands fail, on 33 % of the slots (4210/s before the fault)"
        );

        let unknown = Impact { commands: None, ..known };
        assert_eq!(unknown.to_string(), "Commands on 33 % of the slots fail");
    }

    #[test]
    fn small_shares_are_not_rounded_to_zero() {
        let shares = [0.0, 1.0 / 16384.0, 0.004, 0.05, 0.0996, 1.0].map(format_percent);
        assert_eq!(shares, ["0 %", "less than 0.1 %", "0.4 %", "5 %", "10 %", "100 %"]);
    }
}
