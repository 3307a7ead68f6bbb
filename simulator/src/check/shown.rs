//! P7: nobody was shown, or let do, what the permissions in force denied; nor refused what they
//! allowed.
//!
//! A guest is let into a share and out again: to look, or to change things too. While that changes
//! either answer is right. What began when the guest had lost the right to it, with nothing under
//! way that could have given it back, must be refused; and the other way round.

use node_base::UserId;

use super::Violation;
use crate::history::{Answer, Ask, History, Operation, Told};
use crate::workload::ground::{Kind, Right, Site};

const PROMISE: &str = "P7 Confidentiality";
const PROMISED_IN: &str = "ARCHITECTURE.md, P7";

pub(super) fn check(history: &History) -> Vec<Violation> {
    let guarded = history.sites.iter().filter(|site| site.kind == Kind::Guarded);
    guarded.flat_map(|site| door(history, site)).collect()
}

/// A change of what the guest may do.
struct Turn<'a> {
    op: &'a Operation,
    right: Right,
}

fn door(history: &History, site: &Site) -> Vec<Violation> {
    let Some(guest) = site.guest else { return Vec::new() };
    let here = || history.operations.iter().filter(|op| op.share == site.share);
    let turns: Vec<Turn<'_>> = here().filter_map(|op| turn(op, guest)).collect();
    here()
        .filter(|op| op.user == guest)
        .filter_map(|op| {
            let why = match (taken(op), withheld(op)) {
                (Some(right), _) => why_not(&turns, op, right),
                (None, Some(right)) => why_yet(&turns, op, right),
                (None, None) => None,
            };
            Some(Violation::by(op, PROMISE, PROMISED_IN, &format!("{}, and yet", why?)))
        })
        .collect()
}

fn turn(op: &Operation, guest: UserId) -> Option<Turn<'_>> {
    match op.ask {
        Ask::Admit { user, right, .. } if user == guest && (op.is_done() || op.is_doubtful()) => {
            Some(Turn { op, right })
        }
        _ => None,
    }
}

/// The right that an answer shows was there; nothing where it shows nothing.
fn taken(op: &Operation) -> Option<Right> {
    match op.told() {
        None | Some(Told::Changes { is_shown: false }) => None,
        // The snapshot of a share that shows nothing of itself is refused, so that one is a sight.
        Some(_) if op.ask.is_read() => Some(Right::Look),
        Some(_) => Some(Right::Change),
    }
}

/// The right that an answer says was not there. What is not to be seen is told as what is not
/// there, which says nothing.
fn withheld(op: &Operation) -> Option<Right> {
    let is_forbidden = matches!(&op.answer, Answer::Refused(refused) if refused.status == 403);
    let right = if op.ask.is_read() { Right::Look } else { Right::Change };
    is_forbidden.then_some(right)
}

/// Why the guest could not have had this right at any time of the operation.
fn why_not(turns: &[Turn<'_>], op: &Operation, right: Right) -> Option<String> {
    let has = |turn: &Turn<'_>| turn.right >= right;
    if !turns.iter().any(|turn| has(turn) && turn.op.began < op.ended) {
        return Some("nobody had let the guest do it".to_owned());
    }
    let last = settled(turns, op, |turn| !has(turn))?;
    Some(format!("operation {} had ended the guest's right to it", last.number))
}

/// Why the guest must have had this right all the time of the operation.
fn why_yet(turns: &[Turn<'_>], op: &Operation, right: Right) -> Option<String> {
    let last = settled(turns, op, |turn| turn.right >= right)?;
    Some(format!("operation {} had given the guest the right to it", last.number))
}

/// The change that made it so, before the operation began, where none that makes it otherwise can
/// have come after it.
fn settled<'a>(
    turns: &[Turn<'a>],
    op: &Operation,
    is_so: impl Fn(&Turn<'_>) -> bool,
) -> Option<&'a Operation> {
    let before = turns.iter().filter(|turn| is_so(turn) && turn.op.is_done());
    let last = before.filter(|turn| turn.op.ended < op.began).max_by_key(|turn| turn.op.began)?;
    let may_follow = |turn: &Turn<'_>| {
        !is_so(turn)
            && turn.op.began < op.ended
            && (turn.op.is_doubtful() || turn.op.ended > last.op.began)
    };
    (!turns.iter().any(may_follow)).then_some(last.op)
}

#[cfg(test)]
mod tests {
    use super::check;
    use crate::check::example::Example;
    use crate::history::{Answer, Ask, Told};
    use crate::workload::ground::Right;

    #[test]
    fn a_sight_before_after_and_between_is_judged() {
        let mut example = Example::guarded();
        let sight = |example: &mut Example| {
            example.as_guest(
                Ask::Changes { cursor: None, limit: 1, wait: 0 },
                Told::Changes { is_shown: true },
            );
            check(&example.history).len()
        };
        assert_eq!(sight(&mut example), 1, "before anybody let it in");
        example.history.operations.clear();
        example.admit(Right::Look);
        assert_eq!(sight(&mut example), 0, "inside");
        example.admit(Right::Nothing);
        assert_eq!(sight(&mut example), 1, "outside again");
        example.history.operations.pop();
        example.admit(Right::Change);
        assert_eq!(sight(&mut example), 0, "and in again");
    }

    #[test]
    fn who_may_look_may_not_change() {
        let mut example = Example::guarded();
        let item = example.top();
        example.admit(Right::Change);
        example.as_guest(Ask::Trash { item }, Told::Nothing);
        assert_eq!(check(&example.history), []);
        example.admit(Right::Nothing);
        example.admit(Right::Look);
        example.as_guest(Ask::Stat { item }, Told::Nothing);
        assert_eq!(check(&example.history), []);
        example.as_guest(Ask::Trash { item }, Told::Nothing);
        assert_eq!(check(&example.history).len(), 1);
    }

    #[test]
    fn who_may_is_not_refused() {
        let mut example = Example::guarded();
        let item = example.top();
        let refused = |example: &mut Example, ask: Ask| {
            example.as_guest(ask, Told::Nothing);
            example.last().answer = Example::refusal(403, None);
            check(&example.history).len()
        };
        assert_eq!(refused(&mut example, Ask::Stat { item }), 0, "nobody has let it in");
        example.admit(Right::Look);
        assert_eq!(refused(&mut example, Ask::Trash { item }), 0, "it may only look");
        assert_eq!(refused(&mut example, Ask::Stat { item }), 1);
        example.admit(Right::Change);
        assert_eq!(refused(&mut example, Ask::Trash { item }), 2);
    }

    #[test]
    fn while_the_door_turns_either_is_right() {
        let mut example = Example::guarded();
        example.admit(Right::Look);
        example.admit(Right::Nothing);
        example.as_guest(Ask::Stat { item: example.top() }, Told::Nothing);
        let (out, sight) = (1, 2);
        assert_eq!(check(&example.history).len(), 1);
        let began = example.history.operations[sight].began;
        example.history.operations[out].ended = began + 1;
        assert_eq!(check(&example.history), [], "it was still under way");
        example.history.operations[out].ended = began - 1;
        example.admit(Right::Look);
        let mut late = example.history.operations.pop().expect("just made");
        (late.began, late.answer, late.lost) = (began - 1, Answer::Unknown, 1);
        example.history.operations.push(late);
        assert_eq!(check(&example.history), [], "it may have been let in again");
    }
}
