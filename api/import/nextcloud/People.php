<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/**
 * Users, groups and teams.
 *
 * Each is named by a principal: `user:UID`, `group:GID` or `circle:ID`. The prefix also keeps PHP
 * from turning a numeric id into an integer key.
 */
final class People
{
    private const CIRCLE_OF_GROUP = 2;
    private const TEAM = 16;
    /** Apps create teams too, for example through SCIM. */
    private const FIRST_CIRCLE_OF_APP = 10000;
    /** The flag of a circle that stands for one user, address or app. */
    private const IS_SINGLE = 1;
    /** A member of a team that is a user, a group or another team. */
    private const LOCAL_MEMBER_TYPES = [1, 2, 16];

    /** @var array<string, Row> The name, the password and the preferences of each user. */
    private array $users = [];
    /** @var array<string, string> */
    private array $groupNames = [];
    /** @var array<string, array<string, true>> */
    private array $members = [];
    /** @var array<string, string> The users and groups that the Teams app represents as circles. */
    private array $aliases = [];
    /** @var array<string, string> The groups from LDAP, each with the UUID of its entry. */
    private array $directoryIds = [];
    /** @var list<array{string, string}> The teams' members who have no account, with the team. */
    private array $outsiders = [];
    /** @var array<string, string> The users from LDAP, each with the UUID of its entry. */
    private array $userEntries = [];
    /** @var array<string, string> The random id that the Teams app gives each new account. */
    private array $singleIds = [];

    public function __construct(private readonly Database $database)
    {
        $this->loadUsers();
        $this->loadGroups();
        $this->loadVirtualGroups();
        $this->loadTeams();
    }

    public static function id(string $principal): string
    {
        return explode(':', $principal, 2)[1];
    }

    /** Returns a hash without Nextcloud's prefix, unless it is of a kind that needs its secret. */
    public static function portableHash(string $stored): ?string
    {
        return preg_match('/^[123]\|(\$(2[aby]|argon2id?)\$.+)$/', $stored, $parts) === 1
            ? $parts[1]
            : null;
    }

    /** @return array<string, string> The field that names a principal in a grant or rule. */
    public static function field(string $principal): array
    {
        return str_starts_with($principal, 'user:')
            ? ['user' => self::id($principal)]
            : ['group' => $principal];
    }

    /** @return list<string> */
    public function users(): array
    {
        return array_keys($this->users);
    }

    /** Returns the principal, if it exists. */
    public function find(string $type, string $id): ?string
    {
        $principal = $this->aliases["$type:$id"] ?? "$type:$id";
        return isset($this->members[$principal]) ? $principal : null;
    }

    /**
     * Returns the id of a group whose members are unknown. Any app can provide groups, and need
     * not store them. Users and teams are always in the database.
     */
    public function unknownGroup(string $type, string $id): ?string
    {
        [$type, $id] = explode(':', $this->aliases["$type:$id"] ?? "$type:$id", 2);
        $isKnown = $type === 'user' || $type === 'circle' || isset($this->members["$type:$id"]);
        return $isKnown ? null : $id;
    }

    /** @return list<string> The users of a group or team, or the user alone. */
    public function members(string $principal): array
    {
        return array_keys($this->members[$principal] ?? []);
    }

    public function includes(string $principal, string $user): bool
    {
        return isset($this->members[$principal][$user]);
    }

    public function isFromDirectory(string $principal): bool
    {
        return isset($this->directoryIds[$principal]);
    }

    public function name(string $principal): string
    {
        return $this->groupNames[$principal] ?? self::id($principal);
    }

    public function displayName(string $user): string
    {
        return $this->preference($user, 'name') ?: self::id($user);
    }

    public function preference(string $user, string $name): string
    {
        return $this->users[$user]->text($name);
    }

    public function isGuest(string $user): bool
    {
        return $this->preference($user, 'guest') !== '';
    }

    public function isDisabled(string $user): bool
    {
        return in_array($this->preference($user, 'core/enabled'), ['false', '0'], true)
            || $this->preference($user, 'user_ldap/isDeleted') === '1';
    }

    /** @return list<string> The ids of the user's groups, without teams. */
    public function groupIds(string $user): array
    {
        $ids = [];
        foreach (array_keys($this->groupNames) as $group) {
            if (str_starts_with($group, 'group:') && $this->includes($group, $user)) {
                $ids[] = self::id($group);
            }
        }
        return $ids;
    }

    /**
     * Returns the first of a setting's groups whose members are unknown.
     *
     * @param array<mixed> $ids
     */
    public function firstUnknown(array $ids): ?string
    {
        $unknown = array_map(fn (mixed $id): ?string => $this->unknownGroup('group', "$id"), $ids);
        return array_values(array_filter($unknown))[0] ?? null;
    }

    public function write(Manifest $manifest): void
    {
        foreach ($this->users as $user => $row) {
            $hasSignedIn = $row->int('login/lastLogin') > 0;
            // Nextcloud gives an invited user a random password, and mails a link to replace it.
            $isInvited = !$hasSignedIn && $row->text('core/lostpassword') !== '';
            $hash = $isInvited ? null : self::portableHash($row->text('password'));
            $manifest->write('user', [
                'id' => self::id($user),
                'name' => $this->displayName($user),
                'email' => trim($row->text('settings/email')) ?: null,
                'login' => $row->textOrNull('user_ldap/uid') ?? self::id($user),
                // At the next sign-in of a user from before this preference, it becomes -1.
                'stamp' => $hasSignedIn ? $row->textOrNull('login/firstLogin') ?? '-1' : null,
                'account_stamp' => $this->singleIds[$user] ?? null,
                'directory_id' => ($this->userEntries[$user] ?? '') ?: null,
                'password_hash' => $hash,
                'quota_bytes' => $this->quota($row),
                'is_disabled' => $this->isDisabled($user),
                'is_guest' => $this->isGuest($user) ?: null,
                'sponsor' => $this->isGuest($user) ? $row->textOrNull('guests/created_by') : null,
                'is_admin' => $this->includes('group:admin', $user),
                'language' => $row->textOrNull('core/lang'),
            ]);
            if ($this->isGuest($user)) {
                continue;
            } elseif ($isInvited) {
                $reason = 'The user was invited by mail, and has not chosen a password yet.';
                $manifest->skip(self::id($user), $reason);
            } elseif ($hash === null) {
                $manifest->skip(self::id($user), $row->text('password') === ''
                    ? 'The password is kept by LDAP or another sign-in service, not by Nextcloud.'
                    : 'The password has an old format. The user needs a new one.');
            }
        }
        foreach ($this->groupNames as $group => $name) {
            $members = array_map(self::id(...), $this->members($group));
            sort($members, SORT_STRING);
            $manifest->write('group', [
                'id' => $group,
                'name' => $name,
                'members' => $members,
                'is_from_directory' => $this->isFromDirectory($group) ?: null,
                'directory_id' => ($this->directoryIds[$group] ?? '') ?: null,
            ]);
        }
        foreach ($this->outsiders as [$team, $member]) {
            $reason = "The member $member has no account here, and loses the team's access.";
            $manifest->skip("Team {$this->name($team)}", $reason);
        }
    }

    /** Reads a quota such as `5 GB`, in which a GB is 1024 MB. `none` has no number. */
    private function quota(Row $user): ?int
    {
        $quota = $user->textOrNull('files/quota') ?? 'default';
        if ($quota === 'default') {
            $quota = $this->database->setting('files/default_quota');
        }
        if (preg_match('/^(\d+(?:\.\d+)?) *([kmgtp]?)b?$/', strtolower($quota), $parts) !== 1) {
            return null;
        }
        $power = $parts[2] === '' ? 0 : 1 + (int) strpos('kmgtp', $parts[2]);
        return (int) min(round((float) $parts[1] * 1024 ** $power), 2 ** 62);
    }

    private function loadUsers(): void
    {
        $users = [];
        foreach ($this->database->all('ldap_user_mapping') as $row) {
            $users[$user = "user:{$row->text('owncloud_name')}"] = [];
            $this->userEntries[$user] = $row->text('directory_uuid');
        }
        // This table also has the users of other sign-in services.
        foreach ($this->database->all('accounts') as $row) {
            $name = Row::decode($row->text('data'))->nested('displayname')->text('value');
            $users["user:{$row->text('uid')}"] = ['name' => $name];
        }
        foreach ($this->database->all('guests_users') as $row) {
            $users["user:{$row->text('uid')}"] = [
                'name' => $row->text('displayname'),
                'password' => $row->text('password'),
                'guest' => 1,
            ];
        }
        foreach ($this->database->all('users') as $row) {
            $users["user:{$row->text('uid')}"]
                = ['name' => $row->text('displayname'), 'password' => $row->text('password')];
        }
        $sql = "SELECT * FROM {preferences} WHERE configkey IN
            ('email', 'quota', 'enabled', 'lang', 'lastLogin', 'uid', 'isDeleted', 'homePath',
            'firstLogin', 'lostpassword', 'created_by')";
        foreach ($this->database->rows($sql) as $row) {
            if (isset($users[$user = "user:{$row->text('userid')}"])) {
                $users[$user]["{$row->text('appid')}/{$row->text('configkey')}"]
                    = $row->text('configvalue');
            }
        }
        ksort($users, SORT_STRING);
        $this->users = array_map(fn (array $values): Row => new Row($values), $users);
        // The first user with an address keeps it, so accounts that are in use come first.
        $rank = fn (string $user): array
            => [$this->isDisabled($user), $this->users[$user]->int('login/lastLogin') === 0];
        $order = $this->users();
        usort($order, fn (string $one, string $other): int => $rank($one) <=> $rank($other));
        $this->users = array_replace(array_flip($order), $this->users);
        foreach ($order as $user) {
            $this->members[$user] = [$user => true];
        }
    }

    private function loadGroups(): void
    {
        $sources = [
            'SELECT gid, displayname FROM {groups}' => 'SELECT gid, uid FROM {group_user}',
            'SELECT owncloud_name AS gid FROM {ldap_group_mapping}'
                => 'SELECT groupid AS gid, userid AS uid FROM {ldap_group_membership}',
        ];
        // With accounts from another service, the SAML app's tables do not say who is a member.
        $setting = 'user_saml/general-require_provisioned_account';
        if ($this->hasApp('user_saml') && !$this->database->isOn($setting, false)) {
            $sources['SELECT gid, displayname FROM {user_saml_groups}']
                = 'SELECT gid, uid FROM {user_saml_group_members}';
        }
        foreach ($sources as $groups => $members) {
            foreach ($this->database->rows("$groups ORDER BY 1") as $row) {
                $name = $row->textOrNull('displayname') ?? $row->text('gid');
                $this->addGroup("group:{$row->text('gid')}", $name);
            }
            foreach ($this->database->rows($members) as $row) {
                $this->addMember("group:{$row->text('gid')}", "user:{$row->text('uid')}");
            }
        }
        foreach ($this->database->all('ldap_group_mapping') as $row) {
            $group = "group:{$row->text('owncloud_name')}";
            $this->directoryIds[$group] = $row->text('directory_uuid');
        }
    }

    /** Two apps compute a group, and store nothing. */
    private function loadVirtualGroups(): void
    {
        $guests = $this->hasApp('guests') ? array_filter($this->users(), $this->isGuest(...)) : [];
        if ($this->hasApp('guests')) {
            $this->addGroup('group:guest_app', 'Guests', $guests);
        }
        if ($this->hasApp('group_everyone')) {
            $left = $this->database->isOn('group_everyone/exclude_guests', false) ? $guests : [];
            $this->addGroup('group:everyone', 'Everyone', array_diff($this->users(), $left));
        }
    }

    private function hasApp(string $app): bool
    {
        return $this->database->isOn("$app/enabled", false);
    }

    private function loadTeams(): void
    {
        if (!$this->database->isOn('circles/enabled', true)) {
            return;
        }
        foreach ($this->database->rows('SELECT * FROM {circles_circle} ORDER BY id') as $row) {
            $circle = "circle:{$row->text('unique_id')}";
            $source = $row->int('source');
            $isTeam = $source === self::TEAM || $source >= self::FIRST_CIRCLE_OF_APP;
            if ($source === self::CIRCLE_OF_GROUP) {
                $this->aliases[$circle] = $row->text('name');
            } elseif ($isTeam && ($row->int('config') & self::IS_SINGLE) === 0) {
                $this->addGroup($circle, $row->textOrNull('display_name') ?? $row->text('name'));
            }
        }
        foreach ($this->database->all('circles_member') as $row) {
            $this->loadTeamMember($row);
        }
        // This table includes the members of nested teams and groups.
        $sql = 'SELECT circle_id, single_id FROM {circles_membership} WHERE level > 0';
        foreach ($this->database->rows($sql) as $row) {
            $user = $this->aliases["circle:{$row->text('single_id')}"] ?? '';
            $this->addMember("circle:{$row->text('circle_id')}", $user);
        }
    }

    private function loadTeamMember(Row $row): void
    {
        [$id, $type] = [$row->text('user_id'), $row->int('user_type')];
        [$team, $server] = ["circle:{$row->text('circle_id')}", $row->text('instance')];
        // A member from another server can have the id of a local user.
        if ($type === 1 && $server === '') {
            $this->aliases["circle:{$row->text('single_id')}"] = "user:$id";
            // A user is the only member of a circle of their own.
            if ($row->text('circle_id') === $row->text('single_id')) {
                $this->singleIds["user:$id"] = $row->text('single_id');
            }
        }
        $isLocal = $server === '' && in_array($type, self::LOCAL_MEMBER_TYPES, true);
        $isPerson = $type < self::FIRST_CIRCLE_OF_APP && $row->int('level') > 0;
        if (!$isLocal && $isPerson && isset($this->groupNames[$team])) {
            $name = $row->textOrNull('cached_name') ?? $id;
            $this->outsiders[] = [$team, $server === '' ? $name : "$name of $server"];
        }
    }

    /** @param array<string> $users */
    private function addGroup(string $group, string $name, array $users = []): void
    {
        $this->groupNames[$group] ??= $name;
        $this->members[$group] = ($this->members[$group] ?? []) + array_fill_keys($users, true);
    }

    private function addMember(string $group, string $user): void
    {
        if (isset($this->groupNames[$group], $this->users[$user])) {
            $this->members[$group][$user] = true;
        }
    }
}
