use proptest::prelude::{Just, Strategy, any, prop_assert, prop_assert_eq, prop_oneof, proptest};
use proptest::sample::select;
use proptest::test_runner::{Config, RngSeed};
use serde_json::{Value, json};

use super::filter::{Filter, Target};
use super::patch;
use super::projection::Projection;
use super::schema::{ENTERPRISE, GROUP, USER};

fn ann() -> Value {
    json!({
        "id": "usr_1",
        "externalId": "Ab",
        "userName": "Ann@example.com",
        "name": { "givenName": "Ann", "familyName": "O\"Neil" },
        "active": true,
        "emails": [
            { "value": "ann@example.com", "type": "work", "primary": true },
            { "value": "ann@example.org", "type": "home" },
        ],
        "meta": { "created": "2026-01-02T03:04:05.000Z" },
        ENTERPRISE: { "department": "Sales", "manager": { "value": "usr_2" } },
    })
}

const COMPARISONS: [(&str, bool); 22] = [
    (r#"userName eq "ann@EXAMPLE.com""#, true),
    (r#"USERNAME Eq "bob""#, false),
    (r#"urn:ietf:params:scim:schemas:core:2.0:User:userName sw "a""#, true),
    (r#"externalId eq "ab""#, false),
    (r#"name.familyName co "\"n""#, true),
    (r#"name.givenName ne "Ann""#, false),
    (r#"title ne "x""#, true),
    ("title pr", false),
    ("title eq null", true),
    ("emails pr", true),
    ("active eq true", true),
    (r#"active eq "False""#, false),
    (r#"emails ew ".org""#, true),
    (r#"emails.type eq "home""#, true),
    (r#"emails[type eq "work" and value ew ".org"]"#, false),
    (r#"emails[type eq "work"].value eq "ann@example.com""#, true),
    (r#"emails[type eq "home"].value eq "ann@example.com""#, false),
    (r#"meta.created gt "2026-01-02T04:00:00+02:00""#, true),
    (r#"meta.created le "2026-01-01T00:00:00Z""#, false),
    (r#"manager eq "usr_2""#, true),
    (r#"urn:ietf:params:scim:schemas:extension:enterprise:2.0:User:department lt "t""#, true),
    ("(active pr or title pr and nickName pr)", true),
];

#[test]
fn malformed_filters_name_the_cause_and_position() {
    let nested = "(".repeat(4_000);
    for (text, expected) in [
        ("userName", "expected eq, ne, co, sw, ew, gt, ge, lt, le or pr at byte 8"),
        ("userName eq ann", "expected a string in double quotes, true, false or null at byte 15"),
        ("userName eq \"ann", "unterminated or invalid string at byte 12"),
        ("shoe pr", "unknown attribute shoe at byte 4"),
        ("active gt true", "the operator or value does not fit the attribute's type at byte 14"),
        ("title pr title pr", "unexpected text at byte 8"),
        ("not title pr", "expected '(' after 'not' at byte 3"),
        ("emails[type pr", "expected ']' at byte 14"),
        (&nested, "nested more than 16 levels deep at byte 17"),
        (&nested.repeat(2), "exceeds the limit of 4096 bytes at byte 4096"),
    ] {
        assert_eq!(Filter::parse(USER, text).expect_err(text).to_string(), expected);
    }
}

/// A filter's text, with the result that Boolean algebra gives for it.
fn expression() -> impl Strategy<Value = (String, bool)> {
    let leaf = select(COMPARISONS.to_vec()).prop_map(|(text, is)| (text.to_owned(), is));
    leaf.prop_recursive(4, 16, 3, |inner| {
        prop_oneof![
            inner.clone().prop_map(|(text, is)| (format!("not ({text})"), !is)),
            (inner.clone(), inner.clone(), inner).prop_map(|((a, x), (b, y), (c, z))| {
                (format!("({a} OR {b}  and {c})"), x || y && z)
            }),
        ]
    })
}

/// Fragments of the grammar in any order, and arbitrary text.
fn noise() -> impl Strategy<Value = String> {
    let fragments = "( ) [ ] . \" \\ : and or not eq pr gt true null emails name type value \
                     members manager active \"é\" \"\\ud800\" é";
    let fragment = select(fragments.split(' ').collect::<Vec<_>>()).prop_map(str::to_owned);
    let piece = prop_oneof![8 => fragment, 4 => Just(" ".to_owned()), 1 => "\\PC{0,3}"];
    proptest::collection::vec(piece, 0..12).prop_map(|pieces| pieces.concat())
}

fn patched(operations: &Value) -> Result<Value, String> {
    let mut user = ann();
    let operations = patch::parse(USER, &json!({ "Operations": operations }));
    let applied = operations.and_then(|all| all.iter().try_for_each(|one| one.apply(&mut user)));
    applied.and_then(|()| USER.convert(&user)).map_err(|error| format!("{:?}", error.detail))
}

proptest! {
    #![proptest_config(Config { cases: 2_000, rng_seed: RngSeed::Fixed(7), ..Config::default() })]

    #[test]
    fn filters_follow_boolean_algebra((text, expected) in expression()) {
        let matched = Filter::parse(USER, &text).map(|filter| filter.matches(&ann()));
        prop_assert_eq!(matched, Ok(expected));
    }

    #[test]
    fn damaged_filters_are_parsed_or_rejected(
        (text, _) in expression(), cut: (usize, usize), inserted in noise(),
    ) {
        let mut chars: Vec<char> = text.chars().collect();
        let from = cut.0 % chars.len();
        let to = (from + cut.1 % 8).min(chars.len());
        chars.splice(from..to, inserted.chars());
        for text in [chars.into_iter().collect(), inserted] {
            match Filter::parse(USER, &text) {
                Ok(filter) => {
                    let again = Filter::parse(USER, &format!("not ({text})"));
                    let negated = again.map(|negated| negated.matches(&ann()));
                    prop_assert_eq!(negated, Ok(!filter.matches(&ann())));
                }
                Err(error) => prop_assert!(error.to_string().contains(" at byte ")),
            }
            let _ = Target::parse(GROUP, &text);
        }
    }

    #[test]
    fn any_patch_is_rejected_or_leaves_a_valid_user(
        op in select(vec!["add", "Replace", "remove"]),
        path in prop_oneof![noise(), select(PATHS.to_vec()).prop_map(str::to_owned)],
        value in select(values()),
        has_path in any::<bool>(),
    ) {
        let operation = if has_path {
            json!({ "op": op, "path": path, "value": value })
        } else {
            json!({ "op": op, "value": { path: value } })
        };
        if let Ok(user) = patched(&json!([operation, operation])) {
            prop_assert_eq!(USER.convert(&user).ok(), Some(user));
        }
    }
}

const PATHS: [&str; 10] = [
    "name",
    "name.givenName",
    "emails",
    "emails.value",
    "emails[type eq \"x\"]",
    "emails[primary eq true].type",
    "manager",
    "manager.value",
    ENTERPRISE,
    "userName",
];

fn values() -> Vec<Value> {
    let all = json!([null, "", "x", 1, true, [], {}, ["x", 1], [[{}]], { "value": ["x"] },
        { "manager": "x" }, [{ "primary": "True" }], { "givenName": null }]);
    all.as_array().cloned().unwrap_or_default()
}

#[test]
fn patches_of_both_dialects() {
    let work = json!({ "value": "ann@example.com", "type": "work", "primary": true });
    let manager = format!("/{ENTERPRISE}/manager/value");
    for (operation, pointer, expected) in [
        (json!({"op": "Replace", "path": "active", "value": "False"}), "/active", json!(false)),
        (json!({"op": "replace", "value": {"active": false}}), "/active", json!(false)),
        (
            json!({"op": "replace", "value": {"id": "x", "shoe": 1, "name.givenName": "Jo"}}),
            "/name",
            json!({ "givenName": "Jo", "familyName": "O\"Neil" }),
        ),
        (
            json!({"op": "replace", "path": "name", "value": {"familyName": null}}),
            "/name",
            json!({ "givenName": "Ann" }),
        ),
        (
            json!({"op": "Add", "path": "phoneNumbers[type eq \"mobile\"].value", "value": "1"}),
            "/phoneNumbers",
            json!([{ "type": "mobile", "value": "1" }]),
        ),
        (
            json!({"op": "add", "path": "emails", "value": [{"value": "n@x", "primary": true}]}),
            "/emails/0/primary",
            json!(false),
        ),
        (json!({"op": "remove", "path": "emails[type eq \"home\"]"}), "/emails", json!([work])),
        (
            json!({"op": "Remove", "path": "emails", "value": [{"value": "ann@example.org"}]}),
            "/emails",
            json!([work]),
        ),
        (json!({"op": "remove", "path": "emails", "value": []}), "/emails/0", work.clone()),
        (json!({"op": "Add", "path": "manager", "value": "usr_3"}), &manager, json!("usr_3")),
        (json!({"op": "Add", "path": "manager", "value": [{"value": "u"}]}), &manager, json!("u")),
    ] {
        let user = patched(&json!([operation])).expect("a valid operation");
        assert_eq!(user.pointer(pointer), Some(&expected), "{operation}");
    }
    for (operation, scim_type) in [
        (json!({"op": "remove"}), "noTarget"),
        (json!({"op": "add", "path": "emails[type co \"z\"].value", "value": "x"}), "noTarget"),
        (json!({"op": "remove", "path": "userName"}), "mutability"),
        (json!({"op": "replace", "path": "id", "value": "x"}), "mutability"),
        (json!({"op": "move", "path": "title"}), "invalidSyntax"),
        (json!({"op": "add", "path": "emails[", "value": "x"}), "invalidPath"),
        (json!({"op": "add", "path": "active", "value": "no"}), "invalidValue"),
    ] {
        let error = patched(&json!([operation])).expect_err("an invalid operation");
        assert!(error.contains(scim_type), "{operation}: {error}");
    }
}

#[test]
fn projections_select_sub_attributes() {
    let projected =
        Projection::new(USER, "name, emails.type,shoe", "name.familyName,id").apply(ann());
    let expected = json!({
        "schemas": [USER.urn],
        "id": "usr_1",
        "name": { "givenName": "Ann" },
        "emails": [{ "type": "work" }, { "type": "home" }],
    });
    assert_eq!(projected, expected);
}
