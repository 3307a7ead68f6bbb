//! The user's account: signing in and out, browsing the server, and the network settings.

pub(crate) mod address;
mod browse;
mod callback;
mod conflicts;
pub(crate) mod connector;
mod discover;
mod inbox;
mod links;
pub(crate) mod proxy;
mod roots;
mod session;
pub(crate) mod sign_in;
mod sign_out;
pub(crate) mod store;
mod undo;
pub(crate) mod wipe;

#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use api_client::{Client, Credentials, Network};
use api_language::{Message, message};
use api_types::v1::sign_in::SignInChoice;
use node_base::{Duration, limits};
use node_world::World;

pub use self::browse::{Entry, Listing, RemoteShare, SharedRoot, Sizes};
pub use self::conflicts::ConflictSide;
use self::connector::Connector;
pub use self::inbox::{InboxNews, InboxPosition, Popup};
pub use self::links::PublicLink;
pub use self::proxy::ProxyChoice;
use self::proxy::ProxySelector;
pub use self::roots::RemoteRoot;
pub use self::session::{Identity, Session};
use self::sign_in::BrowserSignIn;
pub use self::sign_in::open_browser;
pub use self::sign_out::RemovedSignIn;
use self::store::{CERTIFICATES_MAX, Saved, Store};
pub use self::undo::UndoRequest;
pub use self::wipe::{WIPE_CHECK_INTERVAL, WipeOutcome, Wiper};
use crate::failure::{Exit, Failure, FailureKind};

/// The lowest bandwidth limit, in bytes per second.
pub const LIMIT_MIN: u64 = api_client::RATE_MIN;
/// How long the user waits for an address to be checked.
const CHECK_TIMEOUT: Duration = Duration::from_secs(30);

/// What the user entered to sign in.
#[derive(Debug, Clone, Default)]
pub struct SignInRequest {
    /// A host name, or the URL of any page of the server.
    pub server: String,
    /// Selects a tenant's identity provider.
    pub email: Option<String>,
    /// Selects the built-in accounts on a server that also has identity providers.
    pub with_password: bool,
    /// A CA or the server's own certificate, in PEM.
    pub certificate: Option<String>,
    /// The user has confirmed plain HTTP to another machine.
    pub allow_unencrypted: bool,
}

impl SignInRequest {
    fn choice(&self) -> Result<SignInChoice, Failure> {
        let email = self.email.as_deref().map(str::trim).filter(|email| !email.is_empty());
        if email.is_some_and(|email| !email.contains('@') || email.len() > limits::EMAIL_MAX) {
            let failure = Failure::usage("the e-mail address is not valid");
            return Err(failure.of_kind(FailureKind::EmailNeeded));
        }
        let provider = self.with_password.then(|| "password".to_owned());
        Ok(SignInChoice { email: email.map(str::to_owned), provider })
    }

    fn ca_file(&self) -> Result<Option<Vec<u8>>, Failure> {
        let problem = match &self.certificate {
            None => return Ok(None),
            Some(pem) if pem.len() > CERTIFICATES_MAX => "the chosen file is larger than 1 MB",
            Some(pem) if pem.contains("PRIVATE KEY") => "the chosen file contains a private key",
            Some(pem) if api_client::has_certificate(pem.as_bytes()) => {
                return Ok(Some(pem.clone().into_bytes()));
            }
            Some(_) => "the chosen file contains no certificate in PEM format",
        };
        let failure = Failure::usage(problem);
        Err(failure.of_kind(FailureKind::UntrustedCertificate))
    }
}

/// The saved sign-in and the network settings of a process. Clones share them.
#[derive(Clone)]
pub struct Account {
    world: World,
    network: Network,
    proxy: Arc<ProxySelector>,
    /// An error if the user has no home folder.
    store: Result<Store, Failure>,
    session: Arc<Mutex<Option<Session>>>,
}

impl Account {
    pub fn new(world: World) -> Self {
        let (clock, start) = (world.clone(), world.now());
        let network = Network::new(move || clock.now().since(start));
        let proxy = Arc::new(ProxySelector::new(world.clone(), network.clone()));
        Self { world, network, proxy, store: Store::of_user(), session: Arc::default() }
    }

    /// Limits all transfers together, including running ones, in bytes per second.
    ///
    /// # Errors
    /// If a limit is below [`LIMIT_MIN`]. Nothing changes then.
    pub fn set_limits(&self, upload: Option<u64>, download: Option<u64>) -> Result<(), Failure> {
        if upload.into_iter().chain(download).any(|limit| limit < LIMIT_MIN) {
            let text = message!(
                "a bandwidth limit must be at least {count} kB/s",
                count = LIMIT_MIN.div_ceil(1_000)
            );
            return Err(Failure::usage(text));
        }
        self.network.set_limits(upload, download);
        Ok(())
    }

    /// Sets the proxy for all further requests.
    ///
    /// # Errors
    /// If a manual address is invalid. Nothing changes then.
    pub async fn set_proxy(&self, choice: ProxyChoice) -> Result<(), Failure> {
        self.proxy.choose(choice).await
    }

    /// Reads the system's proxy settings again, unless that was done moments ago.
    pub async fn refresh_proxy(&self) {
        self.proxy.refresh().await;
    }

    /// Returns why the system's proxy settings cannot be followed.
    pub fn proxy_warning(&self) -> Option<Message> {
        self.proxy.warning()
    }

    /// Returns the current sign-in, which the command line may have changed.
    ///
    /// # Errors
    /// If the file is unreadable, or it names no user and the server does not either.
    pub async fn session(&self) -> Result<Option<Session>, Failure> {
        let Some(saved) = self.store.clone()?.load()? else {
            *self.cached_session() = None;
            return Ok(None);
        };
        self.open(saved).await.map(Some)
    }

    async fn open(&self, saved: Saved) -> Result<Session, Failure> {
        let cached = self.cached_session().clone();
        if let Some(session) = cached.filter(|session| session.is_from(&saved)) {
            return Ok(session);
        }
        let credentials = self.store.clone()?.credentials(&self.world, saved.clone());
        let connector = self.connector(None).trusting(&saved);
        let client = connector.client(saved.addresses.clone(), credentials)?;
        let session = Box::pin(Session::open(client, saved)).await?;
        *self.cached_session() = Some(session.clone());
        Ok(session)
    }

    fn cached_session(&self) -> MutexGuard<'_, Option<Session>> {
        self.session.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn connector(&self, ca_file: Option<Vec<u8>>) -> Connector {
        let network = Some(self.network.clone());
        Connector { world: self.world.clone(), ca_file, network, is_desktop: true }
    }

    /// Checks the address and starts to wait for the browser.
    ///
    /// # Errors
    /// The failure's `kind` says what the user can add to the request.
    pub async fn begin_sign_in(&self, request: SignInRequest) -> Result<PendingSignIn, Failure> {
        self.refresh_proxy().await;
        let begun =
            self.world.within(CHECK_TIMEOUT, Box::pin(self.check_and_begin(&request))).await;
        begun.map_err(|_| {
            Failure::new(Exit::Unavailable, "the server does not respond")
                .hint(discover::OFFLINE_HINT)
        })?
    }

    async fn check_and_begin(&self, request: &SignInRequest) -> Result<PendingSignIn, Failure> {
        let (choice, typed) = (request.choice()?, discover::parse(&request.server)?);
        let previous = self.store.clone()?.load().ok().flatten().unwrap_or_default();
        let mut connector = self.connector(request.ca_file()?);
        let is_known = typed.candidates().iter().any(|url| previous.is_for(url));
        if is_known {
            connector = connector.trusting(&previous);
        }
        let url = typed.find_server(&connector, request.allow_unencrypted || is_known).await?;
        let probe = connector.probe(&url)?;
        if choice == SignInChoice::default() && probe.sign_in_needs_email().await {
            let text = "enter your e-mail address to find your organization's sign-in page";
            return Err(Failure::usage(text).of_kind(FailureKind::EmailNeeded));
        }
        let config = probe.auth_config_for(&choice).await;
        let config = config.map_err(|error| discover::explain(error, &url))?;
        // The command line may have saved further nodes of the same cluster.
        let addresses = if previous.is_for(&url) { previous.addresses } else { vec![url] };
        let client = connector.client(addresses.clone(), Credentials::default())?;
        let client_id = Some(config.client_id.clone());
        let mut browser = Box::new(BrowserSignIn::begin(&self.world, config)?);
        let hint = choice.email.map(|email| ("login_hint", email));
        browser.address.query_pairs_mut().extend_pairs(hint);
        let saved = Saved { addresses, client_id, ..Saved::default() };
        Ok(PendingSignIn { account: self.clone(), connector, client, browser, saved })
    }

    /// Saves the `--ca-cert` file of a command with the sign-in, unless that has one. It counts as
    /// a new sign-in for [`Session::is_same_sign_in`].
    ///
    /// # Errors
    /// If the file has no certificate, or the sign-in cannot be written.
    pub fn trust_certificate_file(&self, path: &Path) -> Result<(), Failure> {
        let pem = connector::read_certificates(path)?;
        self.store.clone()?.add_ca_file(self.connector(Some(pem)).encoded_ca_file())
    }

    /// # Errors
    /// If the user has no home folder.
    pub fn wiper(&self) -> Result<Wiper, Failure> {
        Ok(Wiper { store: self.store.clone()?, connector: self.connector(None) })
    }

    /// Removes the saved sign-in, also for the command line. The caller then revokes it.
    ///
    /// # Errors
    /// If the file cannot be removed.
    pub fn sign_out(&self) -> Result<RemovedSignIn, Failure> {
        let removed = RemovedSignIn::take(self.wiper()?)?;
        *self.cached_session() = None;
        Ok(removed)
    }
}

/// A sign-in that waits for the browser. Dropping it cancels it.
pub struct PendingSignIn {
    account: Account,
    connector: Connector,
    client: Client,
    browser: Box<BrowserSignIn>,
    saved: Saved,
}

impl PendingSignIn {
    /// Returns the page to open in a browser on this machine.
    pub fn url(&self) -> &str {
        self.browser.address.as_str()
    }

    /// Waits up to ten minutes for the user, and saves the sign-in.
    ///
    /// # Errors
    /// If it is refused or times out. The previous sign-in stays then.
    pub async fn finish(self) -> Result<Session, Failure> {
        let Self { account, connector, client, browser, mut saved } = self;
        let tokens = Box::pin(browser.finish(&account.world, &client)).await?;
        (saved.access_token, saved.refresh_token) = (tokens.access_token, tokens.refresh_token);
        Box::pin(sign_in::identify(&connector, &mut saved)).await?;
        Box::pin(account.wiper()?.save_sign_in(&saved)).await?;
        account.open(saved).await
    }
}
