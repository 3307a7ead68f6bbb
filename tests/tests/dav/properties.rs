//! What one user stores in a property cannot break another user's listing.

use tests::Start;

use super::team;

#[test]
fn names_that_some_xml_parser_rejects_are_refused() {
    let home = tempfile::tempdir().expect("a folder");
    let server = Start::at(home.path()).ready();
    let (ann, bob) = team(&server);
    bob.put("/dav/Team/a", "a").expect(201);
    let set = |property: &str| {
        let set = format!("<d:set><d:prop>{property}</d:prop></d:set>");
        let body = format!("<d:propertyupdate xmlns:d='DAV:'>{set}</d:propertyupdate>");
        bob.call("PROPPATCH", "/dav/Team/a", &[], &body)
    };
    let names = ["<Ⓐ/>", "<aⒶ/>", "<a Ⓐ=''/>", "<a><Ⓐ/></a>", "<Ĳ/>", "<𐐀/>"];
    for xml in names.into_iter().chain(["<a xmlns='a}b'/>", "<a xmlns='a b'/>"]) {
        set(xml).expect(400);
        let lock = format!(
            "<lockinfo xmlns='DAV:'><lockscope><shared/></lockscope><locktype><write/></locktype>\
             <owner>{xml}</owner></lockinfo>"
        );
        bob.call("LOCK", "/dav/Team/a", &[], &lock).expect(400);
    }
    for name in ["_a-1.b", "Größe", "автор", "作者", "ชื่อ"] {
        set(&format!("<{name}/>")).expect(207);
        ann.list("/dav/Team").containing(&format!("<{name} "));
    }
}
