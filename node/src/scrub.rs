//! `scaidrived scrub`: reads every byte of a running node's drives, and has mended what is damaged.

use clap::Args;
use node_os::RealWorld;
use serde_json::{Value, json};

use crate::cluster::runtime;
use crate::outcome::{Exit, Failure};
use crate::progress::Progress;
use crate::report::size;
use crate::socket::{At, print_json, print_line};

/// `scaidrived scrub`
#[derive(Debug, Args)]
#[command(after_help = "Example:\n  scaidrived scrub --data-dir /srv/a\n\nEach node does so by \
                        itself within two weeks. Exit code 1: chunks are lost.")]
pub(crate) struct Scrub {
    #[command(flatten)]
    at: At,
}

pub(crate) fn run(order: &Scrub) -> Result<(), Failure> {
    let runtime = runtime()?;
    runtime.block_on(async {
        let world = RealWorld::client(runtime.handle());
        let started = world.now();
        let (mut progress, mut anew) = (Progress::new(&world, "read", 0), true);
        let scrubbed = loop {
            let body = json!({ "anew": std::mem::take(&mut anew) });
            let step = order.at.ask_now("POST", "/scrub", Some(body)).await?;
            let left = number(&step, "left_bytes");
            let read = number(&step, "read_bytes");
            progress.show_of(read, read + left);
            if left == 0 {
                progress.end();
                break step;
            }
        };
        tell(order, &scrubbed, world.now().since(started).as_secs_f64())
    })
}

fn number(step: &Value, name: &str) -> u64 {
    step[name].as_u64().unwrap_or(0)
}

fn tell(order: &Scrub, scrubbed: &Value, seconds: f64) -> Result<(), Failure> {
    let names = ["read_bytes", "unread_shards", "mended_chunks", "lost_chunks", "postponed_chunks"];
    let [read_bytes, unread, mended, lost, postponed] = names.map(|name| number(scrubbed, name));
    if order.at.json {
        print_json(&json!({
            "read_bytes": read_bytes,
            "unread_shards": unread,
            "mended_chunks": mended,
            "lost_chunks": lost,
            "postponed_chunks": postponed,
            "seconds": seconds,
        }))?;
    } else {
        let read = size(read_bytes);
        print_line(&format!("{read} are read, {mended} chunks were mended; {seconds:.1} s"))?;
        if unread > 0 {
            print_line(&format!("  {unread} shards cannot be read, nor whose they are"))?;
        }
        if postponed > 0 {
            let line = "chunks are mended later, or once the nodes answer that are away";
            print_line(&format!("  {postponed} more {line}"))?;
        }
    }
    match lost {
        0 => Ok(()),
        _ => Err(Failure::new(Exit::Failed, format!("{lost} chunks have too few shards left"))
            .hint("the node's log names them, or a drive that fails; what is away may have them")),
    }
}
