<?php

// Adds the team folder Model to the company of company.php, as a JSON file describes it.

declare(strict_types=1);

const MODEL = 7;

$model = json_decode(file_get_contents($argument), true);
$folders[MODEL] = '__groupfolders/3/';
add('storages', numeric_id: MODEL, id: 'model');
foreach (['user_saml', 'guests', 'group_everyone'] as $app) {
    add('appconfig', appid: $app, configkey: 'enabled', configvalue: 'yes');
}
foreach ($model['users'] as $user => $isGuest) {
    add($isGuest ? 'guests_users' : 'users', uid: $user, displayname: $user, password: '');
    add('accounts', uid: $user, data: '{}');
    add('circles_member', single_id: "of $user", user_id: $user, user_type: 1, instance: '');
}
add('groups', gid: 'local', displayname: 'local');
add('user_saml_groups', gid: 'saml', displayname: 'saml');
add('circles_circle', id: 3, unique_id: 'team', name: 'team', display_name: '', source: 16);
foreach ($model['members'] as [$group, $user]) {
    match ($group) {
        'local' => add('group_user', gid: $group, uid: $user),
        'saml' => add('user_saml_group_members', gid: $group, uid: $user),
        'team' => add('circles_membership', circle_id: $group, single_id: "of $user", level: 1),
        // An app computes the other groups.
        default => null,
    };
}
add('group_folders', folder_id: 3, mount_point: 'Model', root_id: item(MODEL, 'files'), acl: 1);
foreach ($model['grants'] as $index => [$group, $bits]) {
    $row = $group === 'team' ? ['group_id' => '', 'circle_id' => $group] : ['group_id' => $group];
    $row += ['applicable_id' => 10 + $index, 'folder_id' => 3];
    add('group_folders_groups', ...$row, permissions: $bits);
}
foreach ($model['folders'] as $path) {
    item(MODEL, "files$path");
}
foreach ($model['rules'] as [$path, $principal, $allow, $deny]) {
    $kind = isset($model['users'][$principal]) ? 'user' : 'group';
    $kind = $principal === 'team' ? 'circle' : $kind;
    rule(item(MODEL, "files$path"), $kind, $principal, $allow, $deny);
}
