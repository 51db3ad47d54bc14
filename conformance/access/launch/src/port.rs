//! Chooses the ports of started services.
//!
//! Nothing is bound to a port between its choice and the service's `listen`, nor during a restart, so another program
//! could take it. Ports therefore come from below the system's ephemeral range, and on Linux each is reserved against
//! other Lookback processes.

use std::collections::BTreeSet;
use std::hash::{BuildHasher as _, RandomState};
use std::io;
use std::ops::Range;
use std::sync::{Mutex, PoisonError};

use tokio::net::TcpSocket;

const RANGE: Range<u16> = 15_000..30_000;

/// A loopback port that was free when it was chosen. This process never chooses a number twice, because a service may
/// name its files after its port.
#[derive(Debug)]
pub struct Port {
    number: u16,
    _reservation: Reservation,
}

impl Port {
    /// Chooses a port at random.
    ///
    /// # Errors
    /// No port is free.
    pub fn reserve() -> io::Result<Self> {
        static USED: Mutex<BTreeSet<u16>> = Mutex::new(BTreeSet::new());
        let mut used = USED.lock().unwrap_or_else(PoisonError::into_inner);
        let skipped = RandomState::new().hash_one(()) as usize % RANGE.len();
        for number in RANGE.cycle().skip(skipped).take(RANGE.len()) {
            if !used.contains(&number)
                && let Some(reservation) = Reservation::new(number)
                && is_free(number)
            {
                used.insert(number);
                return Ok(Self { number, _reservation: reservation });
            }
        }
        Err(io::Error::other(format!("no loopback port from {} to {} is free", RANGE.start, RANGE.end)))
    }

    /// Its number.
    pub fn number(&self) -> u16 {
        self.number
    }

    /// Whether some program has bound it.
    pub fn is_taken(&self) -> bool {
        !is_free(self.number)
    }
}

/// Whether a service could listen on this port.
fn is_free(number: u16) -> bool {
    // The socket does not listen. A child that another thread is starting holds a copy for a moment, and a listening
    // copy would keep the service from the port.
    let Ok(socket) = TcpSocket::new_v4() else {
        return false;
    };
    // Without this option, the closed connections of an earlier process would count. On Windows it would take the port
    // from its owner.
    socket.set_reuseaddr(cfg!(unix)).is_ok() && socket.bind(([127, 0, 0, 1], number).into()).is_ok()
}

/// An abstract Unix socket that is named after the port. Only one process can bind it, and the system releases it when
/// that process ends.
#[derive(Debug)]
struct Reservation {
    #[cfg(target_os = "linux")]
    _socket: Option<std::os::unix::net::UnixDatagram>,
}

impl Reservation {
    /// `None` if another process has reserved the port.
    #[cfg(target_os = "linux")]
    fn new(number: u16) -> Option<Self> {
        use std::os::linux::net::SocketAddrExt as _;
        use std::os::unix::net::{SocketAddr, UnixDatagram};
        let address = SocketAddr::from_abstract_name(format!("lookback-port-{number}"));
        match address.and_then(|it| UnixDatagram::bind_addr(&it)) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => None,
            // A sandbox may forbid such sockets.
            socket => Some(Self { _socket: socket.ok() }),
        }
    }

    #[cfg(not(target_os = "linux"))]
    fn new(_number: u16) -> Option<Self> {
        Some(Self {})
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_port_is_taken_once_a_program_listens_on_it() {
        let port = Port::reserve().unwrap();
        assert!(!port.is_taken());
        let _listener = TcpListener::bind(("127.0.0.1", port.number())).unwrap();
        assert!(port.is_taken());
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn a_port_cannot_be_reserved_twice() {
        let port = Port::reserve().unwrap();
        assert!(Reservation::new(port.number()).is_none());
    }
}
