//! One process of the pool, and what has run on it.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use lookback_case_format::program::Program;
use lookback_launch::started::Instance;

use crate::health::Health;
use crate::lock;

/// How many earlier and concurrent programs are kept for reproducing a failure. Each try may take a new process.
const OTHER_PROGRAMS_MAX: usize = 8;

pub(super) struct Process {
    /// `None` for a service that Lookback has not started.
    pub instance: Option<Arc<Instance>>,
    pub health: Health,
    pub is_used: AtomicBool,
    /// Set if its store or its clock can no longer be trusted.
    pub is_spent: AtomicBool,
    /// The programs that have last begun on it.
    recent: Mutex<VecDeque<Arc<Program>>>,
}

impl Process {
    pub fn new(instance: Option<Arc<Instance>>) -> Arc<Self> {
        Arc::new(Self {
            health: Health::new(instance.clone()),
            instance,
            is_used: AtomicBool::new(false),
            is_spent: AtomicBool::new(false),
            recent: Mutex::default(),
        })
    }

    pub fn has_ended(&self) -> bool {
        self.instance.as_ref().is_some_and(|it| it.has_ended())
    }

    /// Whether a further program may run on it.
    pub fn is_fit(&self) -> bool {
        let instance = self.instance.as_ref();
        !self.has_ended()
            && !self.health.is_broken()
            && !self.is_spent.load(Ordering::Relaxed)
            && !instance.is_some_and(|it| it.is_too_far_ahead())
    }

    pub fn log(&self, program: Arc<Program>) {
        let mut recent = lock(&self.recent);
        recent.push_back(program);
        if recent.len() > OTHER_PROGRAMS_MAX + 1 {
            recent.pop_front();
        }
    }

    pub fn other_programs_of(&self, program: &Arc<Program>) -> Vec<Arc<Program>> {
        let recent = lock(&self.recent);
        let others = recent.iter().filter(|it| !Arc::ptr_eq(it, program));
        others.cloned().collect()
    }
}
