<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Finds the homes and team folders, and writes the manifest from its header to its end. */
final class Export
{
    private const TEAM_QUOTA_DEFAULT = -4;
    /** How long after a user's first sign-in Nextcloud may still be creating its examples. */
    private const EXAMPLE_SECONDS = 300;

    private readonly Manifest $manifest;
    private readonly Sharing $sharing;
    private readonly Tree $tree;
    /** @var array<string, int> Numeric ids by `#` and the stored id, until a root takes them. */
    private array $storages = [];

    public function __construct(
        private readonly Options $options,
        private readonly Installation $installation,
        private readonly Database $database,
        private readonly People $people,
    ) {
        $this->manifest = $manifest = new Manifest();
        $links = new Links($database, $people, $manifest);
        $allowsDownloads = $options->has('--allow-downloads');
        $this->sharing = new Sharing($database, $people, $manifest, $links, $allowsDownloads);
        $this->tree = new Tree(
            $installation,
            $database,
            $people,
            $manifest,
            $this->sharing,
            new Annotations($database, $people, $manifest),
            $options->webdav !== null,
        );
        foreach ($database->all('storages') as $row) {
            $this->storages["#{$row->text('id')}"] = $row->int('numeric_id');
        }
    }

    /**
     * Runs the command, and returns its exit code.
     *
     * @param list<string> $arguments
     */
    public static function main(array $arguments): int
    {
        ini_set('display_errors', 'stderr');
        try {
            $options = new Options($arguments);
            if ($options->has('--help')) {
                echo Options::USAGE;
                return 0;
            }
            $installation = new Installation($options);
            $database = new Database($installation);
            $people = new People($database);
            if ($options->has('--logins')) {
                foreach ($people->users() as $user) {
                    echo $people->isDisabled($user) ? '' : People::id($user) . "\n";
                }
            } else {
                (new self($options, $installation, $database, $people))->write();
            }
            return 0;
        } catch (\InvalidArgumentException $error) {
            fwrite(STDERR, "error: {$error->getMessage()}\n\n" . Options::USAGE);
            return 2;
        } catch (\PDOException $error) {
            fwrite(STDERR, "error: The database failed, so export again. {$error->getMessage()}\n");
        } catch (\RuntimeException | \ParseError $error) {
            $place = $error instanceof \ParseError ? "{$error->getFile()}: " : '';
            fwrite(STDERR, "error: $place{$error->getMessage()}\n");
        }
        return 1;
    }

    private function write(): void
    {
        $config = $this->installation->config;
        $this->manifest->write('manifest', [
            'version' => 1,
            'source' => "nextcloud:{$config->text('instanceid')}",
            'name' => trim("Nextcloud {$config->text('overwrite.cli.url')}"),
            'created_at' => Manifest::time(time()),
            'content' => $this->contentSource(),
        ]);
        $this->people->write($this->manifest);
        array_map($this->writeHome(...), $this->people->users());
        $sql = 'SELECT * FROM {group_folders} ORDER BY folder_id';
        foreach ($this->database->rows($sql) as $row) {
            $this->writeTeamFolder($row);
        }
        $this->sharing->skipUnreached();
        $this->skipOtherData();
        $this->skipCalendarsAndContacts();
        $this->manifest->finish();
        vfprintf(
            STDERR,
            "Exported users: %d, folders: %d, files: %d, links: %d. Notes for the report: %d.\n",
            array_map($this->manifest->count(...), ['user', 'folder', 'file', 'link', 'skipped']),
        );
    }

    /** @return array<string, string|null> */
    private function contentSource(): array
    {
        if ($this->options->webdav !== null) {
            $base = preg_replace('~(/(index|remote)\.php.*|/+)$~', '', $this->options->webdav);
            return [
                'kind' => 'webdav',
                'url' => "$base/remote.php/dav",
                'credentials' => $this->options->credentials,
            ];
        }
        $isInBuckets = $this->installation->hasObjectStore();
        if ($isInBuckets || $this->tree->hasEncryptedFiles()) {
            throw new \RuntimeException(
                ($isInBuckets ? 'Files are in object storage' : 'Files are encrypted on the disk')
                . ', so the importer must fetch them from Nextcloud. '
                . 'Add --webdav URL and --credentials FILE.'
            );
        }
        $directory = $this->installation->dataDirectory;
        return ['kind' => 'directory', 'root' => realpath($directory) ?: $directory];
    }

    private function writeHome(string $user): void
    {
        $uid = People::id($user);
        $id = "home:$uid";
        if ($this->people->isGuest($user)) {
            $this->skipHomeOfGuest($uid);
            return;
        }
        $this->manifest->write('share', ['id' => $id, 'kind' => 'personal', 'owner' => $uid]);
        $data = "{$this->installation->dataDirectory}/";
        $home = rtrim($this->people->preference($user, 'user_ldap/homePath') ?: "$data$uid", '/');
        $local = $this->takeStorage("home::$uid") ?? $this->takeStorage("local::$home/");
        $object = $this->takeStorage("object::user:$uid");
        // A move to object storage can leave the old home in the database.
        $storage = ($this->installation->hasObjectStore() ? $object : $local) ?? -1;
        if ($this->options->webdav === null && !str_starts_with($home, $data)) {
            $reason = "The home $home is outside the data directory. Use --webdav.";
            $this->manifest->skip($uid, $reason, $id);
            return;
        }
        $entry = $this->tree->find($storage, 'files');
        if ($entry === null && (int) $this->people->preference($user, 'login/lastLogin') > 0) {
            $reason = "The user has signed in, but Nextcloud's database has no home for them. "
                . 'If they have files, run `occ files:scan`, and export again.';
            $this->manifest->skip($uid, $reason, $id);
        }
        // A user who has never signed in has no files.
        $entry ??= new Row(['fileid' => -2, 'path' => 'files']);
        $storagePath = substr($home, strlen($data)) . '/';
        $root = new Root($id, $uid, $user, $entry, $storagePath, 'files_versions');
        $root->users = [$user => Permissions::ALL | Permissions::MANAGE];
        $this->tree->write($root);
        $this->skipTrash($uid, $this->tree->find($storage, 'files_trashbin/files'));
    }

    /** A guest has no personal share in ScaiDrive, and by default no quota in Nextcloud. */
    private function skipHomeOfGuest(string $uid): void
    {
        foreach (["home::$uid", "object::user:$uid"] as $storage) {
            $home = $this->tree->find($this->takeStorage($storage) ?? -1, 'files');
            if ($this->countChildren($home) > 0) {
                $this->manifest->skip($uid, "The guest's own files stay behind.", "home:$uid");
            }
        }
    }

    private function writeTeamFolder(Row $folder): void
    {
        $number = $folder->int('folder_id');
        $id = "team:$number";
        $name = $folder->text('mount_point');
        $dataStorage = $this->findStorage("local::{$this->installation->dataDirectory}/") ?? -1;
        $entry = $folder->int('root_id') > 0
            ? $this->database->entry($folder->int('root_id'))
            : $this->tree->find($dataStorage, "__groupfolders/$number");
        if ($entry === null || !$this->database->isOn('groupfolders/enabled', true)) {
            $reason = 'The team folder has no entry in the file cache, or its app is disabled.';
            $this->manifest->skip($name, $reason, $id);
            return;
        }
        $quota = $folder->int('quota') === self::TEAM_QUOTA_DEFAULT
            ? $this->installation->config->int('groupfolders.quota.default')
            : $folder->int('quota');
        $fields = ['id' => $id, 'kind' => 'team', 'name' => $name];
        $this->manifest->write('share', $fields + ['quota_bytes' => $quota > 0 ? $quota : null]);
        // Older team folders share the storage of the data directory.
        [$storagePath, $versions, $trash] = $entry->text('path') === 'files'
            ? ["__groupfolders/$number/", 'versions', 'trash']
            : ['', "__groupfolders/versions/$number", "__groupfolders/trash/$number"];
        $root = new Root($id, $name, null, $entry, $storagePath, $versions);
        $root->hasRules = $folder->int('acl') !== 0;
        $root->deniesByDefault = $folder->int('acl_default_no_permission') !== 0;
        $this->loadMembers($root, $number);
        $this->tree->write($root);
        $this->skipTrash($name, $this->tree->find($entry->int('storage'), $trash));
    }

    private function loadMembers(Root $root, int $number): void
    {
        $sql = 'SELECT * FROM {group_folders_groups} WHERE folder_id = ? ORDER BY applicable_id';
        foreach ($this->database->rows($sql, [$number]) as $row) {
            $principal = $row->text('circle_id') === ''
                ? $this->findMember($root, 'group', $row->text('group_id'))
                : $this->findMember($root, 'circle', $row->text('circle_id'));
            if ($principal === null) {
                continue;
            }
            $bits = $row->int('permissions') & Permissions::ALL;
            $root->memberships[$principal] = ($root->memberships[$principal] ?? 0) | $bits;
            foreach ($this->people->members($principal) as $user) {
                $root->users[$user] = ($root->users[$user] ?? 0) | $bits;
            }
        }
        ksort($root->users);
        $managers = ['group:admin'];
        $sql = 'SELECT * FROM {group_folders_manage} WHERE folder_id = ?';
        foreach ($this->database->rows($sql, [$number]) as $row) {
            $type = $row->text('mapping_type');
            $managers[] = $this->findMember($root, $type, $row->text('mapping_id')) ?? '';
        }
        foreach ($root->hasRules ? $managers : [] as $principal) {
            $root->managers += array_fill_keys($this->people->members($principal), true);
            if ($this->people->isFromDirectory($principal)) {
                $root->managingGroups[] = $principal;
            }
        }
        ksort($root->managers);
    }

    /** Returns a member or manager of a team folder. Reports a group with unknown members. */
    private function findMember(Root $root, string $type, string $id): ?string
    {
        $group = $this->people->unknownGroup($type, $id);
        if ($group !== null) {
            $reason = "The members of the group $group are unknown, so they get no access from it.";
            $this->manifest->skip($root->name, $reason);
        }
        return $this->people->find($type, $id);
    }

    /** Nextcloud stores the MD5 sum of an id that is longer than its column. */
    private static function storageKey(string $id): string
    {
        return '#' . (strlen($id) > 64 ? md5($id) : $id);
    }

    private function findStorage(string $id): ?int
    {
        return $this->storages[self::storageKey($id)] ?? null;
    }

    private function takeStorage(string $id): ?int
    {
        $storage = $this->findStorage($id);
        unset($this->storages[self::storageKey($id)]);
        return $storage;
    }

    private function countChildren(?Row $folder): int
    {
        $sql = 'SELECT COUNT(*) AS items FROM {filecache} WHERE parent = ?';
        $row = $folder === null ? null : $this->database->first($sql, [$folder->int('fileid')]);
        return $row?->int('items') ?? 0;
    }

    private function skipTrash(string $path, ?Row $trash): void
    {
        $count = $this->countChildren($trash);
        if ($count > 0) {
            $this->manifest->skip($path, "The trash stays behind. Items in it: $count.");
        }
    }

    private function skipOtherData(): void
    {
        foreach (array_keys($this->storages) as $key) {
            if (preg_match('/^#(?:home::|object::user:)(.+)/', $key, $parts) === 1) {
                $this->manifest->skip($parts[1], 'The home has no account, and stays behind.');
            }
        }
        $queries = [
            'SELECT mount_point AS path FROM {external_mounts}'
                => 'External storage stays behind. Import it as a directory or with rclone.',
            'SELECT mountpoint AS path FROM {share_external} WHERE accepted = 1'
                => 'A share from another server stays behind.',
            "SELECT uid AS path FROM {twofactor_providers}
                WHERE enabled = 1 AND provider_id <> 'backup_codes'"
                => 'The second factor stays behind. The user must set one up again.',
            "SELECT owner_user_id AS path FROM {sharing_share} WHERE state = 'active'"
                => "Shares that exist only in Nextcloud's unified sharing stay behind.",
            'SELECT uid AS path FROM {group_admin}'
                => 'The role of group administrator stays behind.',
            "SELECT userid AS path FROM {properties} WHERE propertypath LIKE 'files/%'"
                => 'Custom WebDAV properties stay behind.',
        ];
        foreach ($queries as $sql => $reason) {
            $distinct = "SELECT DISTINCT path FROM ($sql) q ORDER BY 1";
            foreach ($this->database->rows($distinct) as $row) {
                $this->manifest->skip($row->text('path'), $reason);
            }
        }
        if ($this->database->hasRows('flow_operations')) {
            $reason = 'Flows stay behind. If File access control blocks files, ScaiDrive does not: '
                . 'the comparison of access does not include such flows.';
            $this->manifest->skip('Nextcloud', $reason);
        }
    }

    /**
     * Reports the users who have entries of their own. Nextcloud gives each user one example event
     * and one example contact at the first sign-in, and derives the birthdays from the contacts.
     */
    private function skipCalendarsAndContacts(): void
    {
        $sources = [
            'Calendars stay behind.' => "{calendars} c JOIN {calendarobjects} o
                ON o.calendarid = c.id AND o.calendartype = 0 WHERE c.uri <> 'contact_birthdays'
                AND c.deleted_at IS NULL AND o.deleted_at IS NULL",
            'Contacts stay behind.' => '{addressbooks} c JOIN {cards} o ON o.addressbookid = c.id',
        ];
        foreach ($sources as $reason => $source) {
            $sql = "SELECT c.principaluri, COUNT(*) AS entries, MAX(o.lastmodified) AS modified
                FROM $source GROUP BY c.principaluri ORDER BY 1";
            foreach ($this->database->rows($sql) as $row) {
                $uid = explode('principals/users/', $row->text('principaluri'), 2)[1] ?? '';
                $user = $this->people->find('user', $uid);
                if ($user === null) {
                    continue;
                }
                $firstSignIn = (int) $this->people->preference($user, 'login/firstLogin');
                $age = abs($row->int('modified') - $firstSignIn);
                if ($row->int('entries') > 1 || $age > self::EXAMPLE_SECONDS) {
                    $this->manifest->skip($uid, $reason);
                }
            }
        }
    }
}
