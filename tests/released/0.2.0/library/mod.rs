//! Code that was written against the library of 0.2.0, as far as 0.3.0 broke it and it works again. The code of 0.3.0 covers the
//! items that both versions have.

mod items;
mod polls;
mod usage;
