<?php

// What other apps and later versions add to the company of company.php.

declare(strict_types=1);

foreach (['user_saml', 'guests', 'group_everyone'] as $app) {
    add('appconfig', appid: $app, configkey: 'enabled', configvalue: 'yes');
}
add('user_saml_groups', gid: 'SAML_contractors', displayname: 'contractors');
add('user_saml_group_members', gid: 'SAML_contractors', uid: 'bob');
add('guests_users', uid: 'gus', displayname: 'Gus', password: hashed('gus-test-password'));
add('accounts', uid: 'gus', data: '{}');
add('group_user', gid: 'staff', uid: 'gus');

rule(item(FINANCE, 'files/Saml'), 'group', 'SAML_contractors', 0, 31);
rule(item(FINANCE, 'files/Everyone'), 'group', 'everyone', 0, 31);
rule(item(FINANCE, 'files/Everyone'), 'user', 'ann', 31, 0);
rule(item(FINANCE, 'files/Guests'), 'group', 'guest_app', 0, 31);
rule(item(FINANCE, 'files/Unknown'), 'group', 'of an app', 0, 1);
rule(item(FINANCE, 'files/Unknown'), 'user', 'cara', 1, 0);
rule(item(FINANCE, 'files/Allowed'), 'group', 'of an app', 31, 0);
rule(item(FINANCE, 'files/Leaver'), 'user', 'deleted', 0, 31);
add('group_folders_groups', applicable_id: 9, folder_id: 2, group_id: 'of an app', permissions: 1);

// An outside member of a team has a circle of their own.
add('circles_circle', id: 2, unique_id: 'mail', name: 'mail:out@example.net', source: 4, config: 1);
$member = ['circle_id' => 'design', 'single_id' => 'mail', 'user_id' => 'out@example.net'];
add('circles_member', ...$member, user_type: 4, instance: '', level: 1);

share(25, 3, null, $plan, 1, token: 'oneTimePassword', one_time_password: 7);
