<?php

/*
 * The invented office of install.php. It has the tables of schema.txt with all their columns, and
 * the rows that Nextcloud adds by itself. Each user's password is the id without spaces, plus
 * "-test-password".
 */

declare(strict_types=1);

const ANN = 1;
const BOB = 2;
const FINANCE = 3;
const CARA = 'cara@example.com';
const SALES = 'Sales & Marketing';

$types = [];
$schema = preg_replace('/^#.*\n/m', '', file_get_contents(__DIR__ . '/schema.txt'));
foreach (explode("\n\n", trim($schema)) as $block) {
    $words = preg_split('/\s+/', $block);
    $table = array_shift($words);
    $tables[$table] = [];
    foreach ($words as $word) {
        [$column, $kind] = explode(':', "$word:text");
        $types[$table][$column] = $kind;
    }
}

$folders = [ANN => 'ann/', BOB => 'bob/', FINANCE => '__groupfolders/1/'];
$storages = [1 => 'home::ann', 'home::bob', "local::$data/__groupfolders/1/", "local::$data/"];
foreach ($storages as $number => $id) {
    add('storages', numeric_id: $number, id: $id, available: 1);
}
foreach ([1 => 'httpd', 'httpd/unix-directory', 'text/plain', 'text'] as $id => $name) {
    add('mimetypes', id: $id, mimetype: $name);
}

/** The Teams app has a circle for each team, and also for each user, group and app. */
function circle(string $id, string $name, int $source, int $config, array $members): void
{
    $row = ['id' => count($GLOBALS['tables']['circles_circle']) + 1, 'unique_id' => $id];
    $row += ['name' => $name, 'display_name' => $name, 'instance' => '', 'settings' => '[]'];
    add('circles_circle', ...$row, source: $source, config: $config);
    foreach ($members as $user) {
        $row = ['circle_id' => $id, 'single_id' => md5($user), 'level' => 1];
        add('circles_membership', ...$row, inheritance_depth: 1);
        $row += ['user_id' => $user, 'user_type' => 1, 'status' => 'Member'];
        add('circles_member', ...$row, instance: '');
    }
}

function preference(string $user, string $app, string $key, string $value): void
{
    $row = ['userid' => $user, 'appid' => $app, 'configkey' => $key, 'configvalue' => $value];
    add('preferences', ...$row, lazy: 0, type: 0, flags: 0);
}

// Dan has no address, and the user who has never signed in has Bob's.
$people = [
    'admin' => [null, null],
    'ann' => ['Ann Archer', 'ann@example.com'],
    'bob' => ['Bob Müller', 'bob@example.com'],
    CARA => ['Cara Chen', CARA],
    'Dan Doe' => [null, null],
    'newbie' => ['Never Signed In', 'bob@example.com'],
];
circle('app', 'app:circles:app', 10001, 8193, []);
foreach ($people as $user => [$name, $address]) {
    $hash = hashed(str_replace(' ', '', $user) . '-test-password');
    add('users', uid: $user, displayname: $name, password: $hash, uid_lower: strtolower($user));
    $account = ['displayname' => ['value' => $name ?? $user], 'email' => ['value' => $address]];
    add('accounts', uid: $user, data: json_encode($account));
    circle(md5($user), "user:$user:" . md5($user), 1, 1, [$user]);
    preference($user, 'circles', 'userSingleId', md5($user));
    $address === null || preference($user, 'settings', 'email', $address);
    if ($user === 'ann' || $user === 'bob') {
        preference($user, 'login', 'firstLogin', '1600000000');
        preference($user, 'login', 'lastLogin', '1700000000');
    }
}
$groups = [
    'admin' => ['admin'],
    'interns' => [CARA],
    'staff' => ['ann', 'bob', CARA, 'newbie'],
    SALES => ['bob', 'Dan Doe'],
];
foreach ($groups as $group => $members) {
    add('groups', gid: $group, displayname: $group);
    circle("group $group", "group:$group", 2, 1540, $members);
    foreach ($members as $user) {
        add('group_user', gid: $group, uid: $user);
    }
}

$projects = item(ANN, 'files/Projects');
$plan = item(ANN, 'files/Projects/plan.txt', 'third', time: 1700000300);
foreach ([1700000100 => 'first', 1700000200 => 'second', 1700000300 => null] as $time => $content) {
    // The current version has a row, but no second file.
    $path = "files_versions/Projects/plan.txt.v$time";
    $content === null || item(ANN, $path, $content, time: $time);
    $row = ['file_id' => $plan, 'timestamp' => $time, 'metadata' => ['author' => 'ann']];
    add('files_versions', ...$row, id: $time, size: strlen($content ?? 'third'), mimetype: 3);
}
item(ANN, 'files/Projects/Alpha/budget.csv', 'a,b');
item(ANN, 'files/Handbook/rules.md', 'rules');
item(BOB, 'files/Handbook/own.txt', 'his own');
$handbook = item(ANN, 'files/Handbook');
$end = $argument === 'expired' ? '2020-01-01 23:59:59' : '2099-01-01 23:59:59';

// Bob has moved this share, and Cara has left the group's share of the handbook.
share(1, 0, 'bob', $projects, 31, file_target: '/Work/From Ann', note: 'Please review');
share(2, 0, CARA, item(ANN, 'files/Projects/Alpha'), 7, expiration: '2099-06-30 23:59:59');
groupShare(3, 'staff', $handbook, 1, ['ann' => 1, 'bob' => 1, CARA => 0, 'newbie' => 1]);
share(4, 0, 'bob', $handbook, 15, file_target: '/Handbook (2)');
share(5, 0, 'bob', item(ANN, 'files/single.txt', 'single'), 19);
share(6, 0, CARA, item(ANN, 'files/empty.bin', ''), 1, expiration: $end);
share(7, 3, null, $plan, 17, token: 'forTheAuditor00', password: hashed('link-test-password'));
add('shares_limits', id: 'forTheAuditor00', limit: 5, downloads: 0);
share(8, 0, 'bob', item(ANN, 'files_trashbin/files/Old.d1700000000'), 1);
add('files_trash', auto_id: 1, id: 'Old', user: 'ann', timestamp: '1700000000', location: '.');

$row = ['folder_id' => 1, 'mount_point' => 'Finance', 'quota' => 1 << 30, 'acl' => 1];
$row += ['root_id' => item(FINANCE, 'files'), 'storage_id' => FINANCE];
$row += ['options' => '{"separate-storage":true}'];
add('group_folders', ...$row, acl_default_no_permission: false);
foreach ([1 => ['staff', 31], [SALES, 1]] as $id => [$group, $bits]) {
    $row = ['applicable_id' => $id, 'folder_id' => 1, 'permissions' => $bits];
    add('group_folders_groups', ...$row, group_id: $group, circle_id: '');
}
add('group_folders_manage', folder_id: 1, mapping_type: 'user', mapping_id: 'ann');
item(FINANCE, 'files/report.txt', 'report');
item(FINANCE, 'files/Payroll/2026.csv', 'pay');
$payroll = item(FINANCE, 'files/Payroll');
rule($payroll, 'group', 'interns', 0, 1);
rule($payroll, 'group', SALES, 0, 1);
rule($payroll, 'group', 'staff', 1, 8);
rule($payroll, 'user', 'ann', 8, 0);
rule(item(FINANCE, 'files/Sealed'), 'group', 'staff', 0, 1);
rule(item(FINANCE, 'files/Sealed'), 'group', SALES, 0, 1);

// The columns that the other scenarios leave out.
$isFolder = [];
foreach ($tables['filecache'] as $index => $row) {
    $isFolder[$row['fileid']] = $row['mimetype'] === 2;
    $more = $row['mimetype'] === 2 ? ['mimepart' => 1, 'permissions' => 31] : [];
    $more += ['mimepart' => 4, 'permissions' => 27, 'storage_mtime' => $row['mtime']];
    $tables['filecache'][$index] += $more + ['checksum' => ''];
}
foreach ($tables['share'] as $index => $row) {
    $row['item_type'] = $isFolder[$row['file_source']] ? 'folder' : 'file';
    $row += ['item_source' => "{$row['file_source']}", 'mail_send' => 0, 'hide_download' => 0];
    $tables['share'][$index] = $row + ['password_by_talk' => false, 'reminder_sent' => false];
}
foreach ($types as $table => $columns) {
    $unknown = array_diff_key(array_merge(...$tables[$table]), $columns);
    $unknown === [] || throw new LogicException("$table has no column " . key($unknown));
}
