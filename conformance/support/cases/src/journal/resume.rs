//! The file of `--resume`. [`crate::resume`] describes its states.

mod created;
pub mod error;
pub mod file;
pub mod keeper;
pub mod state;

pub use created::CreatedResources;
pub use keeper::ResumeStore;
pub use state::Waiting;
