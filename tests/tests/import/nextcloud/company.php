<?php

// The invented company of install.php. Each user's password is the id plus "-test-password".

declare(strict_types=1);

const ANN = 1;
const NUMBERED = 2;
const LONG = 3;
const FINANCE = 4;
const DATA = 5;
const EXTERNAL = 6;
const PAST = '2020-01-31 23:59:59';
const FUTURE = '2099-06-30 23:59:59';

$long = str_repeat('l', 60);
$folders = [1 => 'ann/', '1234/', "$long/", '__groupfolders/1/', '', 'external/'];
$storages = [1 => 'home::ann', 'home::1234', md5("home::$long"), 'finance', "local::$data/", 'smb'];
foreach ($storages as $number => $id) {
    add('storages', numeric_id: $number, id: $id);
}
add('mimetypes', id: 2, mimetype: 'httpd/unix-directory');

$people = [
    'ann' => ['staff'],
    'bob' => ['staff', 'sales'],
    'cara' => ['staff', 'interns'],
    'Dan Doe' => ['sales'],
    '1234' => [],
    'aaron' => [],
    'eve' => [],
    $long => [],
];
foreach ($people as $user => $groups) {
    $password = "$user-test-password";
    $hash = $user === 'cara' ? '1|' . password_hash($password, PASSWORD_BCRYPT) : hashed($password);
    add('users', uid: "$user", displayname: null, password: $user === 'eve' ? sha1('x') : $hash);
    foreach ($groups as $group) {
        add('group_user', gid: $group, uid: "$user");
    }
}
add('accounts', uid: 'fay', data: '{"displayname": {"value": "fay"}}');
foreach (['staff' => 'staff', 'sales' => 'Sales & Marketing', 'interns' => null] as $id => $name) {
    add('groups', gid: $id, displayname: $name);
}
add('ldap_group_mapping', owncloud_name: 'engineers', directory_uuid: '597ae2f6-16a6');
add('ldap_group_membership', groupid: 'engineers', userid: 'fay');
$preferences = [
    ['ann', 'settings', 'email', 'ann@example.com'],
    ['ann', 'files', 'quota', '1.5 GB'],
    ['aaron', 'settings', 'email', 'bob@example.com'],
    ['bob', 'settings', 'email', 'bob@example.com'],
    ['bob', 'login', 'lastLogin', '1700000000'],
    ['bob', 'login', 'firstLogin', '1600000000'],
    ['bob', 'core', 'lostpassword', 'token'],
    ['aaron', 'core', 'lostpassword', 'token'],
    ['bob', 'files', 'quota', 'none'],
    ['cara', 'settings', 'email', 'cara@example.com'],
    ['eve', 'core', 'enabled', 'false'],
];
foreach ($preferences as [$user, $app, $key, $value]) {
    add('preferences', userid: $user, appid: $app, configkey: $key, configvalue: $value);
}
add('appconfig', appid: 'files', configkey: 'default_quota', configvalue: '10 MB');
add('twofactor_providers', uid: 'bob', provider_id: 'totp', enabled: 1);
add('external_mounts', mount_point: '/Old server');

// The team has Dan, and a user of another server who is also called bob.
add('circles_circle', id: 1, unique_id: 'design', name: 'Design', display_name: '', source: 16);
foreach (['Dan Doe' => '', 'bob' => 'other.example.com'] as $user => $instance) {
    add('circles_member', single_id: "of $user", user_id: $user, user_type: 1, instance: $instance);
    add('circles_membership', circle_id: 'design', single_id: "of $user", level: 1);
}

[$content, $time] = $isLater ? ['fourth', 1700000400] : ['third', 1700000300];
$plan = item(ANN, 'files/Projects/plan.txt', $content, time: $time);
$versions = [1700000100 => 'first', 1700000200 => 'second'];
$versions[1700000300] = $isLater ? 'third' : 'has the time of the file itself';
foreach ($versions as $time => $content) {
    item(ANN, "files_versions/Projects/plan.txt.v$time", $content, time: $time);
    $metadata = $time === 1700000200 ? ['author' => 'bob', 'label' => 'A'] : ['author' => 'ann'];
    add('files_versions', file_id: $plan, timestamp: $time, metadata: $metadata);
}
$budget = 'files/Projects/Alpha/budget.csv';
item(ANN, $isLater ? 'files/Handbook/budget.csv' : $budget, 'a,b', was: $budget);
item(ANN, 'files/Handbook/rules.md', 'rules');
item(ANN, 'files/Handbook/😀 100% #1.txt.v1', 'odd');
$isLater || item(ANN, 'files/Handbook/old.md', 'old');
item(ANN, 'files/Vault', encrypted: 1);
item(ANN, 'files/Vault/0a1b', 'cipher');
item(NUMBERED, 'files/007', 'digits');
item(LONG, 'files/long.txt', 'long');
item(ANN, 'files/Handbook/moved.txt', 'has the path from before a move');
$tables['filecache'][array_key_last($tables['filecache'])]['path'] = 'files/Before/moved.txt';
item(ANN, 'files/unmarked.txt', 'HBEGIN:oc_encryption_module:OC_DEFAULT_MODULE:HEND');
add('appconfig', appid: 'core', configkey: 'default_encryption_module', configvalue: 'DEFAULT');
store('ann/files/unscanned.txt', 'only on the disk');

$alpha = item(ANN, 'files/Projects/Alpha');
$handbook = item(ANN, 'files/Handbook');
$secret = item(ANN, 'files/secret.txt', 'secret');
share(1, 0, 'bob', item(ANN, 'files/Projects'), 31);
$isLater || share(2, 0, 'cara', $alpha, 7, expiration: FUTURE);
groupShare(3, 'staff', $handbook, 1, ['bob' => 1, 'cara' => 0]);
share(4, 0, 'Dan Doe', $secret, 1, attributes: [['permissions', 'download', false]]);
share(5, 0, 'cara', $secret, 1, expiration: PAST);
share(6, 0, '1234', $secret, 1, accepted: 0);
share(7, 0, 'bob', item(ANN, 'files_trashbin/files/Old.d1700000000'), 1);
share(8, 7, 'design', item(ANN, 'files/Team notes'), 15);
share(9, 6, 'bob@other.example.com', $handbook, 1, token: 'federated000000');
share(10, 0, 'bob', item(EXTERNAL, 'files/outside.txt', 'outside'), 1);
share(11, 3, null, $plan, 17, token: 'withPassword000', password: hashed('link-test-password'));
share(12, 3, null, item(ANN, 'files/Drop'), 4, token: 'fileDrop0000000');
share(13, 3, null, $handbook, 17, token: 'hiddenDownload0', hide_download: 1);
share(14, 3, null, $alpha, 31, token: 'editable0000000', uid_initiator: 'cara');
share(15, 4, 'outside@example.com', $plan, 1, token: 'byMail000000000');
share(16, 3, null, $plan, 1, token: 'expired00000000', expiration: PAST);
share(17, 3, null, $plan, 1, token: 'oldHash00000000', password: sha1('x'));
share(18, 3, null, $plan, 1, token: 'usedUp000000000');
add('shares_limits', id: 'usedUp000000000', limit: 2, downloads: 2);
add('shares_limits', id: 'withPassword000', limit: 9, downloads: 2);

$finance = item(FINANCE, 'files');
$report = item(FINANCE, 'files/report.txt', 'new report', time: 1700000200);
item(FINANCE, "versions/$report/1700000100", 'old report');
$metadata = '{"author": "bob"}';
add('group_folders_versions', file_id: $report, timestamp: 1700000100, metadata: $metadata);
add('group_folders', folder_id: 1, mount_point: 'Finance', root_id: $finance, acl: 1, quota: 9999);
add('group_folders_groups', applicable_id: 1, folder_id: 1, group_id: 'staff', permissions: 31);
add('group_folders_groups', applicable_id: 2, folder_id: 1, group_id: 'sales', permissions: 1);
add('group_folders_manage', folder_id: 1, mapping_type: 'user', mapping_id: 'ann');
item(FINANCE, 'files/Payroll/2026.csv', 'pay');
$payroll = item(FINANCE, 'files/Payroll');
rule($payroll, 'group', 'interns', 0, 1);
rule($payroll, 'group', 'sales', 0, 1);
rule($payroll, 'group', 'staff', 1, 8);
rule($payroll, 'user', 'ann', 8, 0);
rule(item(FINANCE, 'files/Sealed'), 'group', 'staff', 0, 1);
// Nothing below a closed folder can be reached.
rule(item(FINANCE, 'files/Sealed/Open'), 'user', 'cara', 1, 0);
// A rule gives nothing beyond the membership.
rule($report, 'group', 'sales', 2, 0);
rule($report, 'user', '1234', 1, 0);
// Bob's share ends where he may not read.
share(19, 0, '1234', item(FINANCE, 'files/Public'), 3, uid_owner: 'bob');
rule(item(FINANCE, 'files/Public/Inner'), 'user', 'bob', 0, 1);
share(20, 3, null, item(FINANCE, 'files/Sealed'), 1, token: 'ownerLockedOut0');
share(21, 3, null, item(FINANCE, 'trash/gone.d1700000000', 'gone'), 1, token: 'trashed00000000');

// This team folder has the older layout, and rules that are switched off.
$minutes = item(DATA, '__groupfolders/2/minutes.txt', 'new minutes', time: 1700000200);
item(DATA, "__groupfolders/versions/2/$minutes/1700000100", 'old minutes');
add('group_folders', folder_id: 2, mount_point: 'Archive', root_id: 0, acl: 0, quota: -3);
add('group_folders_groups', applicable_id: 3, folder_id: 2, group_id: 'staff', permissions: 1);
rule($minutes, 'group', 'staff', 0, 1);

// The items of these shares are deleted, missing, and in a folder that stays behind.
share(22, 0, 'bob', item(DATA, '__groupfolders/trash/2/gone.d1700000000', 'gone'), 1);
share(23, 0, 'bob', 999, 1);
share(24, 0, 'bob', item(ANN, 'files/Vault/0a1b'), 1);
$mount = ['user_id' => 'ann', 'mount_point' => '/ann/files/Old server/'];
add('mounts', ...$mount, storage_id: EXTERNAL, root_id: item(EXTERNAL, ''));

// Bob has only the examples of his first sign-in, the example's birthday and a deleted event.
$types['calendars'] = $types['calendarobjects'] = ['deleted_at' => 'bigint'];
$calendars = [1 => ['ann', 'personal'], ['bob', 'personal'], ['bob', 'contact_birthdays']];
foreach ($calendars as $id => [$user, $uri]) {
    add('calendars', id: $id, principaluri: "principals/users/$user", uri: $uri);
    add('calendarobjects', calendarid: $id, calendartype: 0, lastmodified: 1600000004);
}
add('calendarobjects', calendarid: 2, calendartype: 0, lastmodified: 1700000000, deleted_at: 1);
foreach (['users/ann', 'users/bob', 'system/system'] as $id => $principal) {
    add('addressbooks', id: $id, principaluri: "principals/$principal");
    add('cards', addressbookid: $id, lastmodified: 1600000004);
}

$comments = [1 => ['users', 'ann', 'See @bob and @"Dan Doe"'], ['deleted_users', '', 'Done']];
foreach ($comments as $id => [$kind, $actor, $text]) {
    $row = ['actor_type' => $kind, 'actor_id' => $actor, 'message' => $text, 'verb' => 'comment'];
    $row += ['object_type' => 'files', 'object_id' => "$plan", 'creation_timestamp' => PAST];
    add('comments', ...$row, id: $id, parent_id: $id - 1);
}
foreach (['Invisible', 'Contract'] as $id => $name) {
    add('systemtag', id: $id, name: $name, visibility: $id);
    add('systemtag_object_mapping', objectid: "$plan", objecttype: 'files', systemtagid: $id);
}
foreach (['bob', 'Dan Doe'] as $id => $user) {
    add('vcategory', id: $id, uid: $user, category: '_$!<Favorite>!$_');
    add('vcategory_to_object', objid: $plan, categoryid: $id, type: 'files');
}

if ($scenario === 'encrypted') {
    item(ANN, 'files/sealed.txt', 'HBEGIN:', encrypted: 1);
}
for ($index = 0; $scenario === 'many' && $index < (int) $argument; $index++) {
    item(NUMBERED, "files/Many/$index", '', unstored: true);
}
if ($scenario === 'apps' || $scenario === 'described') {
    require __DIR__ . "/$scenario.php";
}
if ($scenario === 'hidden') {
    $tables['groups'] = array_slice($tables['groups'], 0, 1);
}
if ($scenario === 'rules' || $scenario === 'hidden') {
    mt_srand((int) $argument);
    $isOn = (int) $argument % 2 === 0 ? 'true' : 'false';
    add('appconfig', appid: 'groupfolders', configkey: 'acl-inherit-per-user', configvalue: $isOn);
    $tables['group_folders'][0]['acl_default_no_permission'] = (int) ((int) $argument % 3 === 0);
    $paths = ['files'];
    for ($index = 0; $index < 20; $index++) {
        $folder = item(FINANCE, $paths[] = $paths[array_rand($paths)] . "/f$index");
        foreach (['staff', 'sales', 'interns', 'bob', 'cara', '1234'] as $place => $principal) {
            $allow = mt_rand(0, 31) & (mt_rand(0, 31) | 1);
            $deny = mt_rand(0, 31) & mt_rand(0, 31) & ~$allow;
            $kind = $place < 3 ? 'group' : 'user';
            mt_rand(0, 2) > 0 || rule($folder, $kind, $principal, $allow, $deny);
        }
        $with = ['1234', 'Dan Doe', 'cara'][mt_rand(0, 2)];
        $bits = mt_rand(0, 31) | 1;
        mt_rand(0, 3) > 0 || share(30 + $index, 0, $with, $folder, $bits, uid_owner: 'bob');
    }
}
