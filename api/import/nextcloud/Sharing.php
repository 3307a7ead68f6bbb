<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Turns Nextcloud's shares and rules into grants, rules, links and access records. */
final class Sharing
{
    private const RECIPIENT_TYPES = [0 => 'user', 1 => 'group', 7 => 'circle'];
    private const GROUP_MEMBER = 2;
    private const TEAM = 7;
    private const LINK_TYPES = [3, 4];
    private const FEDERATED_TYPES = [6, 9];
    /** Where a participant of a Talk conversation or Deck board keeps a share. */
    private const PLACEMENT_TYPES = [11, 13];
    /** The trash of a home, and those of team folders in the older and the newer layout. */
    private const TRASH = '~^(files_trashbin/|__groupfolders/trash/|trash/[^/]+\.d\d+(/|$))~';
    /** Any other column of a share may hold a restriction, such as a one-time password. */
    private const COLUMNS = [
        'id', 'share_type', 'share_with', 'password', 'uid_owner', 'uid_initiator', 'parent',
        'item_type', 'item_source', 'item_target', 'file_source', 'file_target', 'permissions',
        'stime', 'accepted', 'expiration', 'token', 'mail_send', 'share_name', 'password_by_talk',
        'note', 'hide_download', 'label', 'attributes', 'password_expiration_time', 'reminder_sent',
    ];

    /** @var array<int, list<Row>> The shares of each file id that the export has not reached. */
    private array $shares = [];
    /** @var array<int, array<string, Row>> Each member's state of a group's or team's share. */
    private array $states = [];
    private readonly Rules $rules;
    /** @var array<string, bool> */
    private array $sharingBans = [];

    public function __construct(
        private readonly Database $database,
        private readonly People $people,
        private readonly Manifest $manifest,
        private readonly Links $links,
        private readonly bool $allowsDownloads,
    ) {
        $sql = "SELECT * FROM {share} WHERE item_type IN ('file', 'folder') ORDER BY id";
        foreach ($database->rows($sql) as $row) {
            $type = $row->int('share_type');
            $with = $row->text('share_with');
            if ($type === self::GROUP_MEMBER) {
                $this->states[$row->int('parent')]["user:$with"] = $row;
            } elseif ($type === self::TEAM && $row->int('parent') !== 0) {
                $this->states[$row->int('parent')][$people->find('circle', $with) ?? ''] = $row;
            } elseif (!in_array($type, self::PLACEMENT_TYPES, true)) {
                $this->shares[$row->int('file_source')][] = $row;
            }
        }
        $this->rules = new Rules($database, $people);
    }

    /** Returns the share's setting for downloads: allowed, forbidden, or null if it has none. */
    public static function downloadSetting(Row $share): ?bool
    {
        $attributes = json_decode($share->textOrNull('attributes') ?? '[]', true);
        foreach (is_array($attributes) ? $attributes : [] as $attribute) {
            if (array_slice((array) $attribute, 0, 2) === ['permissions', 'download']) {
                return ($attribute[2] ?? false) === true;
            }
        }
        return json_last_error() === JSON_ERROR_NONE ? null : false;
    }

    /** Returns the access of members to an item, given that to its parent. */
    public function applyRules(Row $entry, Access $access): Access
    {
        $rules = $this->rules->of($entry, $access->root);
        return $rules === [] ? $access : $access->withRules($rules);
    }

    /** Writes the records of one item. Returns the access to it, given that to its parent. */
    public function enter(Row $entry, Access $access): Access
    {
        $root = $access->root;
        $item = $root->itemId($entry);
        $shares = $this->shares[$entry->int('fileid')] ?? [];
        unset($this->shares[$entry->int('fileid')]);
        $rules = $this->rules->of($entry, $root);
        $this->rules->report($entry, $root, $this->manifest);
        if ($shares === [] && $rules === [] && $item !== $root->id) {
            return $access;
        }
        $access = $access->withRules($rules);
        $this->writeRules($item, $rules, $access);
        $path = $root->shown($entry);
        $isActive = fn (Row $share): bool => $this->check($share, $path, $access);
        $active = array_filter($shares, $isActive);
        $links = array_filter($active, self::isLink(...));
        $access = $this->writeGrants($item, $path, array_diff_key($active, $links), $access);
        foreach ($links as $link) {
            $this->links->write($link, $item, $path, $access);
        }
        $users = [];
        foreach ($access->users() as $user => $bits) {
            if ($user !== $root->owner && $this->isBannedFromSharing($user)) {
                $bits &= ~Permissions::SHARE;
            }
            $users[People::id($user)] = Permissions::names($bits);
        }
        ksort($users, SORT_STRING);
        $this->manifest->write('access', ['item' => $item, 'users' => (object) $users]);
        return $access;
    }

    /** Reports the shares of items that stay behind. Those of deleted items are not missed. */
    public function skipUnreached(): void
    {
        foreach ($this->shares as $fileId => $shares) {
            $entry = $this->database->entry($fileId);
            if ($entry === null || preg_match(self::TRASH, $entry->text('path')) === 1) {
                continue;
            }
            foreach ($shares as $share) {
                $path = $this->pathOfUser($share->text('uid_owner'), $entry);
                $this->skip($share, $path, 'stays behind with its item.');
            }
        }
    }

    /** Returns the user's id, followed by the path at which that user sees an entry. */
    private function pathOfUser(string $uid, Row $entry): string
    {
        $path = $entry->text('path');
        $sql = 'SELECT m.mount_point, f.path FROM {mounts} m
            JOIN {filecache} f ON f.fileid = m.root_id
            WHERE m.user_id = ? AND m.storage_id = ? ORDER BY LENGTH(f.path)';
        foreach ($this->database->rows($sql, [$uid, $entry->int('storage')]) as $mount) {
            $top = ltrim("{$mount->text('path')}/", '/');
            if (str_starts_with("$path/", $top)) {
                $mounted = $mount->text('mount_point') . substr($path, strlen($top));
                return trim(preg_replace('~^(/[^/]+)/files/~', '$1/', $mounted), '/');
            }
        }
        return rtrim("$uid/" . preg_replace('~^(files|__groupfolders/\d+)(/|$)~', '', $path), '/');
    }

    /** Returns whether a share is active and of a kind that ScaiDrive has. Reports any other. */
    private function check(Row $share, string $path, Access $access): bool
    {
        $type = $share->int('share_type');
        $sharer = "user:{$share->text('uid_owner')}";
        $initiator = $this->people->find('user', $share->text('uid_initiator')) ?? $sharer;
        $limit = self::isLink($share) ? $access->direct($sharer) : $access->ofSharer($sharer);
        $unknown = array_diff(array_keys(array_filter($share->values)), self::COLUMNS);
        $problem = match (true) {
            ($share->time('expiration') ?? PHP_INT_MAX) <= time() => 'has expired.',
            in_array($type, self::FEDERATED_TYPES, true) => 'is federated with another server.',
            !isset(self::RECIPIENT_TYPES[$type]) && !self::isLink($share)
                => 'belongs to another app, such as Talk or Deck.',
            $unknown !== []
                => 'has a setting that ScaiDrive does not know: ' . implode(', ', $unknown) . '.',
            !$this->database->isOn('files_sharing/enabled', true),
            !$this->database->isOn('core/shareapi_enabled', true)
                => 'is inactive, because sharing is switched off.',
            !Permissions::canShare($limit)
                => 'is inactive, because its owner may no longer share the item.',
            $this->database->isOn('files_sharing/hide_disabled_user_shares', false)
                && ($this->people->isDisabled($sharer) || $this->people->isDisabled($initiator))
                => 'is inactive, because it comes from a disabled user.',
            default => null,
        };
        if ($problem !== null) {
            $this->skip($share, $path, $problem);
        }
        return $problem === null;
    }

    /** @param array<int, Row> $shares */
    private function writeGrants(string $item, string $path, array $shares, Access $access): Access
    {
        $recipients = array_map($this->recipients(...), $shares);
        // Nextcloud merges a user's shares of one item. It mounts them if one is accepted, and
        // forbids downloads if one does so and none allows them explicitly.
        $accepted = $downloads = $received = $grants = [];
        foreach ($shares as $index => $share) {
            $setting = self::downloadSetting($share);
            foreach ($recipients[$index] as $user => $state) {
                $accepted[$user] = ($accepted[$user] ?? false) || $state->int('accepted') === 1
                    || $share->int('share_type') === self::TEAM;
                if ($setting !== null && !$this->allowsDownloads) {
                    $downloads[$user] = $setting || ($downloads[$user] ?? false);
                }
            }
        }
        foreach ($shares as $index => $share) {
            $principal = $this->principal($share);
            if (!$this->checkGrant($share, $path)) {
                continue;
            }
            $sharer = "user:{$share->text('uid_owner')}";
            $limit = $access->ofSharer($sharer) & Permissions::ALL;
            if (!$this->database->isOn('core/shareapi_allow_resharing', true)) {
                $limit &= ~Permissions::SHARE;
            }
            $holders = [];
            foreach ($recipients[$index] as $user => $state) {
                if (!$accepted[$user] || !($downloads[$user] ?? true)) {
                    $problem = $accepted[$user] ? 'may not download' : 'has not accepted';
                    $name = People::id($user);
                    $this->skip($share, $path, "gives no access to $name, who $problem it.");
                } else {
                    $holders[$user] = $state->int('permissions') & $limit;
                    $received[] = [$sharer, $user, $holders[$user]];
                }
            }
            // The importer denies a group's grant to the members who lack it. If those are the
            // majority, single grants are shorter, but would outlast a membership in LDAP.
            $isGroup = !str_starts_with($principal, 'user:');
            $isCommon = 2 * count($holders) >= count($recipients[$index]);
            if ($isGroup && ($isCommon || $this->people->isFromDirectory($principal))) {
                $holders = [$principal => $share->int('permissions') & $limit];
            }
            $end = Manifest::time($share->time('expiration')) ?? '';
            foreach (array_filter($holders) as $holder => $bits) {
                $grants[$end][$holder] = ($grants[$end][$holder] ?? 0) | $bits;
            }
        }
        foreach ($grants as $end => $holders) {
            foreach ($holders as $holder => $bits) {
                $this->writeGrant($item, $holder, $bits, $end ?: null);
            }
        }
        return $access->withShares($received);
    }

    private function checkGrant(Row $share, string $path): bool
    {
        if ($this->principal($share) === '') {
            $this->skip($share, $path, 'is for a user, group or team that is unknown or deleted.');
            return false;
        }
        if (self::downloadSetting($share) === false) {
            $this->skip($share, $path, $this->allowsDownloads
                ? 'forbade downloads. It allows them now, as --allow-downloads asks.'
                : 'forbids downloads, which ScaiDrive cannot do for users. It stays behind.');
            return $this->allowsDownloads;
        }
        return true;
    }

    private function writeGrant(string $item, string $principal, int $bits, ?string $end): void
    {
        $terms = ['permissions' => Permissions::names($bits), 'expires_at' => $end];
        $this->manifest->write('grant', ['item' => $item] + People::field($principal) + $terms);
    }

    /**
     * Writes an item's rules, and a team folder's memberships.
     *
     * In Nextcloud a rule cannot give more than the membership, and without reading nothing else
     * is allowed. A rule in the manifest has neither limit, so both are written into it.
     *
     * @param array<string, array{int, int}> $rules
     */
    private function writeRules(string $item, array $rules, Access $access): void
    {
        $root = $access->root;
        $everything = Permissions::ALL | Permissions::MANAGE;
        $allows = $denies = [];
        if ($item === $root->id) {
            foreach (array_filter($root->memberships) as $principal => $bits) {
                $this->writeGrant($item, $principal, $bits, null);
                $denies[$principal] = $root->hasRules && $root->deniesByDefault ? $everything : 0;
            }
            foreach ($root->managingGroups as $group) {
                $allows[$group] = Permissions::MANAGE;
            }
            foreach (array_keys($root->managers) as $user) {
                $allows[$user] = $access->direct($user)
                    & (Permissions::MANAGE | ($root->deniesByDefault ? Permissions::READ : 0));
            }
        }
        foreach ($rules as $principal => [$mask, $allowed]) {
            $denied = $mask & ~$allowed;
            $denies[$principal] = ($denies[$principal] ?? 0)
                | (($denied & Permissions::READ) !== 0 ? $everything : $denied);
            // Allowing to read also brings back what a denial of reading took away.
            $restored = ($allowed & Permissions::READ) !== 0 ? $everything & ~$denied : $allowed;
            $shared = ($root->memberships[$principal] ?? 0) & $access->ofGroupAlone($principal);
            $members = $this->people->members($principal);
            foreach ($members as $user) {
                $shared &= $access->direct($user);
            }
            $allows[$principal] = ($allows[$principal] ?? 0) | $restored & $shared;
            foreach ($members as $user) {
                $rest = $restored & $access->direct($user) & ~$shared;
                $allows[$user] = ($allows[$user] ?? 0) | $rest;
            }
        }
        foreach (array_keys(array_filter($denies) + array_filter($allows)) as $principal) {
            $allowed = $allows[$principal] ?? 0;
            $this->manifest->write('rule', ['item' => $item] + People::field($principal) + [
                'allow' => Permissions::names($allowed),
                'deny' => Permissions::names(($denies[$principal] ?? 0) & ~$allowed),
            ]);
        }
    }

    private static function isLink(Row $share): bool
    {
        return in_array($share->int('share_type'), self::LINK_TYPES, true);
    }

    /** Returns the recipient of a share, or an empty string if it does not exist. */
    private function principal(Row $share): string
    {
        $type = self::RECIPIENT_TYPES[$share->int('share_type')] ?? '';
        return $this->people->find($type, $share->text('share_with')) ?? '';
    }

    /** @return array<string, Row> The users who have not left a share, each with their state. */
    private function recipients(Row $share): array
    {
        $recipients = [];
        $sharers = [$share->text('uid_owner'), $share->text('uid_initiator')];
        foreach ($this->people->members($this->principal($share)) as $user) {
            $state = $this->states[$share->int('id')][$user] ?? $share;
            if ($state->int('permissions') > 0 && !in_array(People::id($user), $sharers, true)) {
                // A team member's row only says where the share is, and whether the member left.
                $recipients[$user] = $share->int('share_type') === self::TEAM ? $share : $state;
            }
        }
        return $recipients;
    }

    /** Applies the setting that limits sharing to some groups, or excludes some. */
    private function isBannedFromSharing(string $user): bool
    {
        $mode = $this->database->setting('core/shareapi_exclude_groups') ?: 'no';
        if ($mode === 'no' || isset($this->sharingBans[$user])) {
            return $this->sharingBans[$user] ?? false;
        }
        $list = $this->database->setting('core/shareapi_exclude_groups_list');
        $listed = Row::decode($list)->values ?: explode(',', $list);
        $groups = $this->people->groupIds($user);
        return $this->sharingBans[$user] = $mode === 'allow'
            ? array_intersect($groups, $listed) === []
            : ($groups !== [] || $this->people->firstUnknown($listed) !== null)
                && array_diff($groups, $listed) === [];
    }

    private function skip(Row $share, string $path, string $problem): void
    {
        $principal = $this->principal($share);
        $with = $principal === '' ? $share->text('share_with') : $this->people->name($principal);
        $subject = $with === '' ? 'A public link' : "The share with $with";
        $this->manifest->skip($path, "$subject $problem");
    }
}
