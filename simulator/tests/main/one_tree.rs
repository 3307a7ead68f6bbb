//! C7: a script has the same result in one share and in several.

use super::{simulator, text};

#[test]
fn a_swarm_counts_its_comparisons() {
    let output = simulator(&["swarm", "--sync", "--from", "3", "--seeds", "2"]);
    assert!(output.status.success(), "{}", text(&output.stderr));
    assert!(text(&output.stdout).contains("\n1 seeds compared one share with several"));
}

#[test]
fn the_comparison_finds_a_drag_that_copies() {
    let output = simulator(&["plant", "copy-across-folders"]);
    let report = text(&output.stdout) + &text(&output.stderr);
    assert!(output.status.success() && report.contains("C7 One tree"), "{report}");
}

/// The actions of these scripts depend only on their seeds.
#[test]
fn rare_combinations_of_moves_keep_their_items() {
    for (seed, case) in [
        ("s3538736289", "a move into a folder that a colleague has deleted"),
        ("s3544311684", "a file leaves a folder, which then leaves a stopped share"),
        ("s3544311712", "a swap in an excluded folder that a colleague moves"),
        ("s3544311759", "a swap with a restricted file in another share"),
        ("s3544311777", "a folder is restored in another share than the one that synced it"),
        ("s3544311868", "an excluded folder and its file go to different shares"),
        ("s3544312012", "a full disk during a round that has nothing to do"),
        ("s3545120922", "a file is saved in a dragged folder, and moved back"),
        ("s3545120954", "a file is saved after a crash during its download"),
        ("s3545120968", "a file is dragged over a restricted one in another share"),
        ("s3545680219", "a file is taken from an excluded folder that a colleague moves"),
        ("s3545680435", "a colleague moves a file that was moved and edited while excluded"),
        ("s3547849833", "a restricted file is saved in the share that its folder is moved to"),
        ("s3593633311", "a file is moved into an excluded folder, and another takes its name"),
        ("s3622898395", "a file is moved below a refused name, and another takes its name"),
        ("s3622898439", "a folder is deleted while a file from it waits for its move"),
        ("s3622898563", "a folder is dragged after its old, excluded copy was removed"),
        ("s3624730068", "a download into the folder that a saved file was dragged from"),
        ("s3624730145", "a file is renamed just before it would become a conflict copy"),
        ("s3624730178", "a download is renamed after a full disk kept it from being recorded"),
        ("s3625514039", "a colleague moves a file to another share during its upload"),
        ("s3625514052", "a saved file leaves a restricted folder, and its upload waits"),
        ("s3627408150", "without birth times, the last file of a renamed folder leaves the share"),
        ("s3627408165", "a restricted file is saved, and both users move it to one path"),
        ("s3627408315", "a restricted file is saved, and dragged into a folder that comes back"),
        ("s3629271855", "a colleague deletes a file that was edited in a dragged folder"),
        ("s3652915533", "a changed folder is moved into one that then goes to a stopped share"),
        ("s3652915560", "a file moves between excluded folders, and a colleague moves the first"),
        ("s35", "a file is moved and saved, and both folders are renamed"),
        ("s162", "a file is saved and dragged away, and its folder goes into a restricted one"),
        ("s169", "a file is saved at the moment when sync moves it aside for a swap"),
        ("s197", "a file is renamed and saved while its earlier move is sent"),
        ("s1035", "without birth times, an empty folder leaves one that a colleague deletes"),
        ("s10244", "without birth times, a restricted folder is dragged out, and later back"),
        ("s11113", "a colleague takes an edited file out of a folder just after its move"),
        ("s11409", "a folder that has left a restricted one is deleted, and created again"),
        ("s11817", "two restricted files leave a share, and one of them is saved on its way"),
        ("s11957", "a file is swapped with one of its age before it becomes a conflict copy"),
        ("s12231", "a restricted file is saved and moved to where a colleague has moved it"),
        ("s12025", "two users have edited a deleted file, and one restores it first"),
        ("s12953", "a folder is dragged into one that is then excluded, and a colleague moves it"),
        ("s3660419062", "a file is created on a full disk, and dragged to another share"),
    ] {
        let output = simulator(&["replay", seed]);
        assert!(output.status.success(), "{case}: {}", text(&output.stderr));
    }
}
