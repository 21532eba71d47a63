//! The owners of slots, and gaps in their service.

mod balance;
mod ownership;
mod remaining_copies;
mod scattered;
mod service_gaps;
mod silent_owners;
mod two_claims;
mod unflagged_owners;
