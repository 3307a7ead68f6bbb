//! Where the other nodes of the cluster reach this one.

use std::net::{IpAddr, SocketAddr};

use node_assembly::Settings;
use node_base::Duration;
use node_os::{Sought, sought};
use node_world::{OpenMode, World};

use crate::cluster::home;
use crate::outcome::{Exit, Failure};
use crate::recover::seen;
use crate::serve::bind;

/// Whether a text is a host and a port, as `a.lan:8001` and `[fd00::1]:8001` are.
pub(crate) fn has_host_and_port(address: &str) -> bool {
    let Some((host, port)) = address.rsplit_once(':') else { return false };
    let is_whole = match host.strip_prefix('[') {
        Some(inside) => inside.ends_with(']'),
        None => !host.is_empty() && !host.contains([':', '/', ' ']),
    };
    is_whole && port.parse::<u16>().is_ok_and(|port| port != 0)
}

/// Where other nodes will reach this one, as it is told to them before the node runs.
pub(crate) fn advertised(settings: &Settings) -> Result<String, Failure> {
    let address = settings.cluster_listen;
    if settings.advertise.is_none() && address.port() == 0 {
        let message =
            format!("cluster_listen = {address} has no fixed port for other nodes to connect to");
        return Err(Failure::new(Exit::Usage, message)
            .hint("give --cluster-listen a fixed port, or set --advertise"));
    }
    advertised_by(settings, address)
}

/// The same once the node listens, at `listens`.
pub(crate) fn advertised_by(settings: &Settings, listens: SocketAddr) -> Result<String, Failure> {
    let (setting, address) = match &settings.advertise {
        Some(address) => ("advertise", address.clone()),
        None => ("cluster_listen", listens.to_string()),
    };
    if address.parse::<SocketAddr>().is_ok_and(|address| address.ip().is_unspecified()) {
        let message =
            format!("{setting} = {address} is not an address that other nodes can connect to");
        return Err(Failure::new(Exit::Usage, message).hint(
            "set --advertise or SCAIDRIVE_ADVERTISE to a reachable address of this machine, \
                   such as a.lan:8001",
        ));
    }
    Ok(address)
}

/// The same for a node that joins, by these addresses of the cluster's nodes. One that none of them
/// can call would be of the cluster, and never heard of.
pub(crate) fn advertised_to(via: &[String], settings: &Settings) -> Result<String, Failure> {
    let address = advertised(settings)?;
    let hint = "set --cluster-listen or --advertise to an address of this machine that other nodes \
                can reach, here and for `scaidrived serve`";
    let wrong = |what: &str| {
        Err(Failure::new(Exit::Usage, format!("{address} cannot be this node's address: {what}"))
            .hint(hint))
    };
    if !via.is_empty() && via.iter().all(|other| *other == address) {
        return wrong("it is also the --via address");
    }
    if is_loopback(&address) && !via.is_empty() && !via.iter().any(|other| is_loopback(other)) {
        return wrong("other machines cannot reach a loopback address");
    }
    Ok(address)
}

/// The file in the data directory that has the address at which others were told to look for this
/// node.
const TOLD: &str = "address";

/// Keeps what others were told, for the next start.
pub(crate) fn keep(world: &World, settings: &Settings, address: &str) {
    if told(world, settings).as_deref() == Some(address) {
        return;
    }
    let write = || {
        let file = world.disk().open(&home(settings).join(TOLD), OpenMode::Create)?;
        file.set_len(0)?;
        file.write_at(address.as_bytes(), 0)?;
        file.sync_data()
    };
    if let Err(error) = write() {
        tracing::warn!(
            %error,
            "cannot save the node's address; a wrong address at the next start may go unnoticed"
        );
    }
}

fn told(world: &World, settings: &Settings) -> Option<String> {
    let file = world.disk().open(&home(settings).join(TOLD), OpenMode::Read).ok()?;
    let mut address = vec![0; usize::try_from(file.len().ok()?.min(ADDRESS_MAX)).ok()?];
    file.read_at(&mut address, 0).ok()?;
    String::from_utf8(address).ok()
}

/// Of an address, in bytes.
const ADDRESS_MAX: u64 = 1_024;

/// Refuses a start that would have the other nodes look for this one on their own machines, where
/// they found it before. They take its word for where it is, and none that it says later would
/// reach them.
pub(crate) async fn check_known(world: &World, settings: &Settings) -> Result<(), Failure> {
    let address = advertised_by(settings, settings.cluster_listen)?;
    let mut known = told(world, settings).filter(|known| has_host_and_port(known));
    if let Some(known) = known.as_ref().filter(|it| has_host_and_port(&address) && **it != address)
        && seen(world, settings).await.is_some_and(|survey| survey.agreement.own().is_none())
    {
        // It knows no member to which it could announce the change.
        tracing::warn!(
            "this node advertises {address}, but joined as {known} and has not caught up; start it \
             once at that address, or remove it and join again with an empty directory"
        );
    }
    if !is_loopback(&address) || known.as_deref().is_some_and(is_loopback) {
        return Ok(());
    }
    // A node that has joined and not caught up knows of nobody, itself included.
    if let Some(survey) = seen(world, settings).await {
        let found = &survey.agreement;
        known = known.or_else(|| found.own().map(|own| own.address.clone()));
        let has_far = found.nodes.iter().any(|node| {
            node.id != found.node && node.seat.name() != "removed" && !is_loopback(&node.address)
        });
        if found.own().is_some() && !has_far {
            return Ok(());
        }
    }
    let Some(known) = known.filter(|known| !is_loopback(known)) else { return Ok(()) };
    let message = format!("{address} is a loopback address, which the other nodes cannot reach");
    Err(Failure::new(Exit::Usage, message).hint(format!(
        "they know this node at {known}; give the same --cluster-listen or --advertise as before"
    )))
}

/// How long calls of other nodes are waited for. They come every 300 ms, or after up to two seconds
/// where this machine was off.
const CALLED_WITHIN: Duration = Duration::from_secs(3);
const CALLED_WITHIN_ON_LOOPBACK: Duration = Duration::from_millis(600);

/// Refuses to found a cluster where another one looks for a node of its own: the drive is new, or
/// not mounted, and people who were sent here would find nothing of theirs.
pub(crate) async fn check_not_sought(settings: &Settings) -> Result<(), Failure> {
    let listen = settings.cluster_listen;
    let address = advertised_by(settings, listen)?;
    // Whoever chose no address tries a node out, and is not kept waiting.
    if listen.port() == 0 || address == Settings::default().cluster_listen.to_string() {
        return Ok(());
    }
    let limit = if is_loopback(&address) { CALLED_WITHIN_ON_LOOPBACK } else { CALLED_WITHIN };
    let Some(Sought { node, by }) = sought(bind("cluster_listen", listen)?, limit).await else {
        return Ok(());
    };
    let folder = home(settings).display().to_string();
    let message =
        format!("{by} expects node {node} of its cluster at this address, but {folder} is empty");
    Err(Failure::new(Exit::Conflict, message).hint(format!(
        "mount the node's drive. If its data is lost, run `scaidrived join`, then `scaidrived \
         remove {node}`. To create a separate cluster, run `scaidrived init`"
    )))
}

fn is_loopback(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let ip = host.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use node_assembly::Settings;

    use super::{advertised, advertised_by, advertised_to, has_host_and_port};

    #[test]
    fn an_address_has_a_host_and_a_port() {
        for good in ["a.lan:8001", "10.0.0.1:8001", "[fd00::1]:8001", "a:1"] {
            assert!(has_host_and_port(good), "{good}");
        }
        for bad in ["", "a.lan", ":8001", "a.lan:", "a.lan:0", "a.lan:99999", "fd00::1:8001"] {
            assert!(!has_host_and_port(bad), "{bad}");
        }
        assert!(!has_host_and_port("https://a.lan:8001"));
    }

    #[test]
    fn a_node_that_listens_everywhere_is_told_where_it_is() {
        for (listen, advertise, is_good) in [
            ("10.0.0.1:8001", None, true),
            ("127.0.0.1:8001", None, true),
            ("0.0.0.0:8001", Some("a.lan:8001"), true),
            ("0.0.0.0:8001", None, false),
            ("[::]:8001", None, false),
            ("10.0.0.1:8001", Some("0.0.0.0:8001"), false),
        ] {
            let settings = Settings {
                cluster_listen: listen.parse().expect("an address"),
                advertise: advertise.map(str::to_owned),
                ..Settings::default()
            };
            // Of `init`, and of `serve`, which listens by then.
            let before = advertised(&settings);
            let running = advertised_by(&settings, settings.cluster_listen);
            for told in [before, running] {
                assert_eq!(told.is_ok(), is_good, "{listen} {advertise:?}: {told:?}");
            }
        }
    }

    #[test]
    fn who_joins_has_an_address_that_the_others_can_call() {
        for (listen, advertise, via, is_good) in [
            ("10.0.0.2:8001", None, "10.0.0.1:8001", true),
            ("127.0.0.2:8001", None, "127.0.0.1:8001", true),
            ("127.0.0.1:8002", None, "localhost:8001", true),
            ("127.0.0.1:8001", Some("b.lan:8001"), "a.lan:8001", true),
            ("0.0.0.0:8001", Some("b.lan:8001"), "b.lan:8001 a.lan:8001", true),
            ("127.0.0.1:8001", None, "10.0.0.1:8001", false),
            ("[::1]:8001", None, "a.lan:8001 b.lan:8001", false),
            ("127.0.0.1:8001", None, "127.0.0.1:8001", false),
            ("0.0.0.0:8001", Some("a.lan:8001"), "a.lan:8001", false),
            ("0.0.0.0:8001", None, "a.lan:8001", false),
        ] {
            let settings = Settings {
                cluster_listen: listen.parse().expect("an address"),
                advertise: advertise.map(str::to_owned),
                ..Settings::default()
            };
            let others: Vec<String> = via.split(' ').map(str::to_owned).collect();
            let told = advertised_to(&others, &settings);
            assert_eq!(told.is_ok(), is_good, "{listen} {advertise:?} {via}: {told:?}");
        }
    }
}
