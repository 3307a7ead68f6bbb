//! Checks public links: a download limit is exact, and visitors see only what the creator may
//! share. In a drop zone (an upload-only link), visitors' folders stay separate.

use super::Violation;
use crate::history::LinkEvent;

const LIMITED: &str = "a link counts every download and never exceeds its limit";
const CONFINED: &str = "a link shows only what its creator may share now, and nothing restricted";
const SEPARATE: &str = "each visitor of a drop zone gets one folder of their own";
const PLACED: &str = "a drop zone stores each file of a batch once, at its path";
const ANSWERED: &str = "a file from a drop zone has its sender's answer";
const STATED_IN: &str = "deploy/manual/user/links.md";

fn are_separate(accepted: &[String], senders: &[String]) -> bool {
    let folders_of = |name: &String| senders.iter().filter(|sender| *sender == name).count();
    accepted.iter().chain(senders).all(|name| folders_of(name) == 1)
}

pub(super) fn check(events: &[LinkEvent]) -> Vec<Violation> {
    let violation = |event: &LinkEvent| {
        let (guarantee, link, what) = match event {
            // A download whose response was lost is counted but not served.
            LinkEvent::Raced { link, max, served, counted }
                if served > counted || counted > max =>
            {
                (LIMITED, link, format!("served {served} and counted {counted} of {max} downloads"))
            }
            LinkEvent::Shown { link, what, is_allowed: false } => {
                (CONFINED, link, format!("showed {what}"))
            }
            LinkEvent::Dropped { link, accepted, senders } if !are_separate(accepted, senders) => {
                (SEPARATE, link, format!("accepted {accepted:?}, and has folders of {senders:?}"))
            }
            LinkEvent::Batched { link, sent, stored } if sent != stored => {
                (PLACED, link, format!("accepted {sent:?}, and has {stored:?}"))
            }
            LinkEvent::Answered { link, is_stored: false } => {
                (ANSWERED, link, "stored a file without its answer".to_owned())
            }
            LinkEvent::Raced { .. }
            | LinkEvent::Answered { .. }
            | LinkEvent::Batched { .. }
            | LinkEvent::Shown { .. }
            | LinkEvent::Dropped { .. } => {
                return None;
            }
        };
        let (what, trace_keys) = (format!("{link} {what}"), vec![link.clone()]);
        Some(Violation { guarantee, stated_in: STATED_IN, what, trace_keys })
    };
    events.iter().filter_map(violation).collect()
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::history::LinkEvent::{Answered, Dropped, Raced, Shown};

    #[test]
    fn an_excess_download_an_uncounted_one_and_a_leak_are_found() {
        let raced = |served, counted| Raced { link: "link".to_owned(), max: 2, served, counted };
        let shown = |is_allowed| Shown { link: "link".into(), what: "a".into(), is_allowed };
        assert_eq!(check(&[raced(2, 2), raced(1, 2), shown(true)]), []);
        assert_eq!(check(&[raced(3, 3), raced(2, 1), shown(false)]).len(), 3);
    }

    #[test]
    fn a_lost_answer_is_found() {
        let answered = |is_stored| Answered { link: "link".into(), is_stored };
        assert_eq!(check(&[answered(true), answered(false)]).len(), 1);
    }

    #[test]
    fn a_merged_and_a_doubled_folder_are_found() {
        let names = |text: &str| text.chars().map(String::from).collect();
        let dropped = |senders| Dropped {
            link: "link".into(),
            accepted: names("ab"),
            senders: names(senders),
        };
        assert_eq!(check(&[dropped("ab"), dropped("cba")]), []);
        assert_eq!(check(&[dropped("a"), dropped("abb")]).len(), 2);
    }
}
