//! Applies the user's choice of proxy.

mod formats;
mod rules;
mod system;

#[cfg(test)]
mod tests;

use std::convert::Infallible;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_client::Network;
use api_language::{Message, message};
use node_base::Duration;
use node_world::{Instant, World};
use url::Url;

use self::rules::Rules;
use crate::failure::Failure;

/// Reading the system's settings may start a program.
const REFRESH_INTERVAL: Duration = Duration::from_secs(10);
const COMMAND_REFRESH_INTERVAL: Duration = Duration::from_secs(60);
const READ_TIMEOUT: Duration = Duration::from_secs(5);

#[derive(Clone, Default, PartialEq, Eq)]
pub enum ProxyChoice {
    /// The environment's variables, or else the desktop's settings.
    #[default]
    System,
    None,
    /// `[http://][user:password@]host:port`, for every server.
    Manual(String),
}

pub(super) struct ProxySelector {
    world: World,
    network: Network,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    choice: ProxyChoice,
    applied: Option<Rules>,
    read_at: Option<Instant>,
}

impl ProxySelector {
    pub(super) fn new(world: World, network: Network) -> Self {
        Self { world, network, state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) async fn choose(&self, choice: ProxyChoice) -> Result<(), Failure> {
        let rules = match &choice {
            ProxyChoice::System => self.read_system().await.unwrap_or_default(),
            ProxyChoice::None => Rules::default(),
            ProxyChoice::Manual(text) => Rules::manual(text).ok_or_else(|| {
                Failure::usage("this is not the address of an HTTP proxy").hint(
                    "write it as proxy.example.com:3128; SOCKS and PAC files are not supported",
                )
            })?,
        };
        let mut state = self.state();
        state.choice = choice;
        self.apply(&mut state, rules);
        Ok(())
    }

    pub(super) async fn refresh(&self) {
        let is_due = |state: &State| {
            state.choice == ProxyChoice::System
                && state.read_at.is_none_or(|at| self.world.now().since(at) >= REFRESH_INTERVAL)
        };
        if !is_due(&self.state()) {
            return;
        }
        let Some(rules) = self.read_system().await else { return };
        let mut state = self.state();
        if state.choice == ProxyChoice::System {
            self.apply(&mut state, rules);
        }
    }

    async fn read_system(&self) -> Option<Rules> {
        self.state().read_at = Some(self.world.now());
        self.world.within(READ_TIMEOUT, self.world.blocking(system::read)).await.ok()
    }

    fn apply(&self, state: &mut State, rules: Rules) {
        if state.applied.as_ref() != Some(&rules) {
            state.applied = Some(rules.clone());
            self.network.set_proxy(Arc::new(move |url| rules.proxy_for(url)));
        }
    }

    pub(super) fn warning(&self) -> Option<Message> {
        let feature = self.state().applied.as_ref()?.unsupported?;
        Some(message!(
            "The system's proxy settings use {detail}, which ScaiDrive does not support. If it \
             cannot connect, enter an HTTP proxy manually.",
            detail = Message::from(feature)
        ))
    }
}

/// The desktop's proxy settings, for the command line.
#[derive(Clone)]
pub(crate) struct SystemProxy(Arc<ProxySelector>);

impl fmt::Debug for SystemProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SystemProxy")
    }
}

impl SystemProxy {
    /// Returns `None` if only the environment counts, which every client follows by default.
    pub(crate) async fn read(world: &World) -> Option<Self> {
        if !system::uses_desktop() {
            return None;
        }
        let (clock, start) = (world.clone(), world.now());
        let network = Network::new(move || clock.now().since(start));
        let selector = ProxySelector::new(world.clone(), network);
        selector.refresh().await;
        Some(Self(Arc::new(selector)))
    }

    pub(crate) fn network(&self) -> Network {
        self.0.network.clone()
    }

    /// Keeps a long command up to date, since a laptop's proxy changes with its network.
    pub(crate) async fn follow(&self) -> Infallible {
        loop {
            self.0.world.sleep(COMMAND_REFRESH_INTERVAL).await;
            self.0.refresh().await;
        }
    }

    /// Returns how the settings may explain an unreachable server.
    pub(crate) fn advice(&self) -> Option<String> {
        let rules = self.0.state().applied.clone()?;
        if let Some(feature) = rules.unsupported {
            return Some(format!(
                "the system's proxy settings use {feature}, which ScaiDrive does not support; if \
                 the server needs a proxy, set HTTPS_PROXY"
            ));
        }
        // The origin leaves out the password.
        let proxy = rules.https.or(rules.http).as_ref().map(Url::origin)?.ascii_serialization();
        Some(format!("the system's proxy is {proxy}; to bypass it, name the server in NO_PROXY"))
    }
}
