//! The actions of managed services as an enum, as in version 0.2.0.

use crate::model::service::replacements::{ACTIONS, find_row};
use crate::model::service::{Instruction, Service};

/// The rows of the table of actions, in its order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Action {
    /// Changes a setting.
    ChangeSetting,
    /// Adds nodes, or gives them more memory.
    ChangeSize,
    /// Promotes a replica of a healthy primary.
    StartFailover,
    /// Changes the permissions of a user.
    ChangeUser,
    /// Writes the data to disk.
    SaveData,
    /// Repairs roles, addresses or slots of nodes.
    RepairCluster,
}

impl Action {
    /// All actions.
    pub const ALL: [Self; 6] = [
        Self::ChangeSetting,
        Self::ChangeSize,
        Self::StartFailover,
        Self::ChangeUser,
        Self::SaveData,
        Self::RepairCluster,
    ];

    /// Value of the label `action`.
    pub fn as_str(self) -> &'static str {
        ACTIONS[self as usize].name
    }
}

/// The action that a command of the runbooks is for.
#[doc(hidden)]
pub fn find_action(command: &str) -> Option<Action> {
    let (_, row) = find_row(command)?;
    Action::ALL.into_iter().find(|action| action.as_str() == row.name)
}

impl Service {
    /// How the users of the service carry out this action.
    #[doc(hidden)]
    pub fn instruction(&self, action: Action) -> Instruction {
        (ACTIONS[action as usize].instruction)(self)
    }
}
