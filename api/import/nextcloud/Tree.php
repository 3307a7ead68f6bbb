<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Writes the folders and files of a root. It holds one page of entries for each level. */
final class Tree
{
    private const PAGE_ENTRIES = 2000;
    private const DEPTH_MAX = 1000;
    /** How a file starts under server-side encryption. */
    private const HEADER = 'HBEGIN:oc_encryption_module:';
    private const COLUMNS = 'f.fileid, f.storage, f.path, f.name, f.mimetype, f.size, f.mtime,
        f.etag, f.encrypted, f.unencrypted_size';

    private readonly int $folderType;
    /** Null if content comes over WebDAV. */
    private readonly ?string $dataDirectory;

    public function __construct(
        private readonly Installation $installation,
        private readonly Database $database,
        private readonly People $people,
        private readonly Manifest $manifest,
        private readonly Sharing $sharing,
        private readonly Annotations $annotations,
        bool $usesWebdav,
    ) {
        $this->dataDirectory = $usesWebdav ? null : $installation->dataDirectory;
        $sql = "SELECT id FROM {mimetypes} WHERE mimetype = 'httpd/unix-directory'";
        $this->folderType = $database->first($sql)?->int('id')
            ?? throw new \RuntimeException('The database has no media type for folders.');
    }

    public function find(int $storage, string $path): ?Row
    {
        $sql = 'SELECT ' . self::COLUMNS . ' FROM {filecache} f
            WHERE storage = ? AND path_hash = ?';
        return $this->database->first($sql, [$storage, md5($path)]);
    }

    public function hasEncryptedFiles(): bool
    {
        $sql = "SELECT fileid FROM {filecache} WHERE encrypted > 0 AND mimetype <> ?
            AND (path LIKE 'files/%' OR path LIKE '__groupfolders/%')";
        return $this->database->first($sql, [$this->folderType]) !== null;
    }

    public function write(Root $root): void
    {
        $inheritsPerPrincipal = $this->database->isOn('groupfolders/acl-inherit-per-user', false);
        $access = new Access($root, $this->people, $inheritsPerPrincipal);
        $access = $this->sharing->enter($root->entry, $access);
        $this->annotations->load([$root->entry->int('fileid')]);
        $this->annotations->write($root->entry, $access);
        $this->writeChildren($root->entry, $access, $this->chooseReader($access, null), 0);
    }

    private function writeChildren(Row $folder, Access $access, ?string $reader, int $depth): void
    {
        $root = $access->root;
        $parent = $root->itemId($folder);
        if ($depth > self::DEPTH_MAX) {
            $this->manifest->skip($root->shown($folder), 'It is nested too deeply.', $parent);
            return;
        }
        $page = [];
        foreach ($this->pages($folder) as $page) {
            $this->annotations->load(array_keys($page));
            $versions = $this->versionEntries($root, $folder, $page);
            $folders = [];
            foreach ($page as $id => $entry) {
                $fields = ['id' => "$id", 'parent' => $parent, 'name' => $entry->text('name')];
                $own = $this->writeEntry($entry, $fields, $versions[$id] ?? [], $access, $reader);
                if ($own !== null && $entry->int('mimetype') === $this->folderType) {
                    $folders[] = [$entry, $own];
                }
            }
            foreach ($folders as [$entry, $own]) {
                $next = $own === $access ? $reader : $this->chooseReader($own, $reader);
                $this->writeChildren($entry, $own, $next, $depth + 1);
            }
        }
        $this->skipUnlisted($root, $folder, $page);
    }

    /**
     * Returns the access to the entry, or null if it stays behind.
     *
     * @param array<string, string> $fields
     * @param array<int, Row> $versions
     */
    private function writeEntry(
        Row $entry,
        array $fields,
        array $versions,
        Access $above,
        ?string $reader,
    ): ?Access {
        $root = $above->root;
        $isFolder = $entry->int('mimetype') === $this->folderType;
        if (!$isFolder && $this->dataDirectory === null) {
            $reader = $this->chooseReader($this->sharing->applyRules($entry, $above), $reader);
        }
        $problem = match (true) {
            $isFolder => $entry->int('encrypted') > 0
                ? "The folder is end-to-end encrypted. Copy it from its owner's device."
                : null,
            $this->dataDirectory === null && $reader === null
                => 'No enabled user may read the file over WebDAV. Enable its owner, or allow a '
                    . 'member to read it, and export again.',
            $this->dataDirectory === null && $entry->text('stored_path') !== $entry->text('path')
                => "The file's path in Nextcloud's database is wrong. Run `occ files:repair-tree`, "
                    . 'and export again.',
            $this->wouldArriveEncrypted($root, $entry)
                => 'The file is encrypted on the disk, and would arrive unreadable. Try '
                    . '`occ encryption:fix-encrypted-version`, and export with --webdav.',
            default => null,
        };
        if ($problem !== null) {
            $this->manifest->skip($root->shown($entry), $problem, $fields['id']);
            return null;
        }
        if (!$isFolder) {
            $fields += $this->describeFile($root, $entry, $versions, $reader);
        }
        $tags = $this->annotations->tags($root, $entry) ?: null;
        $this->manifest->write($isFolder ? 'folder' : 'file', $fields + ['tags' => $tags]);
        $access = $this->sharing->enter($entry, $above);
        $this->annotations->write($entry, $access);
        return $access;
    }

    /**
     * @param array<int, Row> $entries The file's versions, by their modification times.
     * @return array<string, mixed>
     */
    private function describeFile(Root $root, Row $file, array $entries, ?string $reader): array
    {
        $login = $reader === null ? '' : People::id($reader);
        $describe = fn (Row $entry, int $time, string $address): array => Manifest::present([
            'size' => max(0, $entry->int('encrypted') > 0 && $entry->int('unencrypted_size') > 0
                ? $entry->int('unencrypted_size')
                : $entry->int('size')),
            'modified_at' => Manifest::time($time),
            'content' => $this->dataDirectory === null
                ? ['user' => $login, 'path' => $address]
                : $root->storagePath . $entry->text('path'),
            'author' => $this->annotations->author($root, $file, $time),
        ]);
        // Nextcloud takes a version with the file's own time for the file itself.
        unset($entries[$file->int('mtime')]);
        ksort($entries);
        $versions = [];
        foreach ($entries as $time => $entry) {
            if ($this->dataDirectory !== null && $entry->int('encrypted') > 0) {
                $day = gmdate('Y-m-d', $time);
                $reason = "A version of $day is encrypted on the disk. Use --webdav.";
                $this->manifest->skip($root->shown($file), $reason);
            } else {
                $address = "versions/$login/versions/{$file->int('fileid')}/$time";
                $versions[] = $describe($entry, $time, $address);
            }
        }
        $mount = $root->owner === null ? rtrim('/' . trim($root->name, '/'), '/') : '';
        return $describe($file, $file->int('mtime'), "files/$login$mount{$root->relative($file)}")
            + ['stamp' => $file->textOrNull('etag'), 'versions' => $versions ?: null];
    }

    /** Nextcloud decrypts only the files that its database marks, and a scan can lose the mark. */
    private function wouldArriveEncrypted(Root $root, Row $file): bool
    {
        if ($file->int('encrypted') > 0) {
            return $this->dataDirectory !== null;
        }
        $path = "{$this->installation->dataDirectory}/$root->storagePath{$file->text('path')}";
        return $this->database->setting('core/default_encryption_module') !== ''
            && is_file($path)
            && @file_get_contents($path, length: strlen(self::HEADER)) === self::HEADER;
    }

    /** Returns a user who can fetch the item over WebDAV, by preference that of its parent. */
    private function chooseReader(Access $access, ?string $preferred): ?string
    {
        $canRead = fn (string $user): bool => !$this->people->isDisabled($user)
            && ($access->direct($user) & Permissions::READ) !== 0;
        if ($preferred !== null && $canRead($preferred)) {
            return $preferred;
        }
        foreach (array_keys($access->root->users) as $user) {
            if ($canRead($user)) {
                return $user;
            }
        }
        return null;
    }

    /** @return \Generator<int, non-empty-array<int, Row>> A folder's entries, by file id. */
    private function pages(Row $folder): \Generator
    {
        // The id breaks ties, because MariaDB ignores trailing spaces when it compares names.
        $select = 'SELECT ' . self::COLUMNS . ' FROM {filecache} f
            WHERE parent = ? AND storage = ?';
        $after = '';
        $position = [];
        do {
            $page = [];
            $sql = "$select $after ORDER BY name, fileid LIMIT " . self::PAGE_ENTRIES;
            $parameters = [$folder->int('fileid'), $folder->int('storage'), ...$position];
            foreach ($this->database->rows($sql, $parameters) as $entry) {
                // On MariaDB, moving a folder can leave the old path in a child's row.
                $paths = [
                    'path' => "{$folder->text('path')}/{$entry->text('name')}",
                    'stored_path' => $entry->text('path'),
                ];
                $page[$entry->int('fileid')] = new Row($paths + $entry->values);
                $position = [$entry->text('name'), $entry->text('name'), $entry->int('fileid')];
            }
            if ($page !== []) {
                yield $page;
            }
            $after = 'AND name >= ? AND (name > ? OR fileid > ?)';
        } while (count($page) === self::PAGE_ENTRIES);
    }

    /**
     * Finds versions in the file cache, because the table of versions lacks those of old releases.
     *
     * @param non-empty-array<int, Row> $page
     * @return array<int, array<int, Row>> By file id and modification time.
     */
    private function versionEntries(Root $root, Row $folder, array $page): array
    {
        $versions = [];
        $storage = $folder->int('storage');
        if ($root->owner === null) {
            // A team folder keeps them as FILEID/MTIME.
            $hash = fn (int $id): string => md5("$root->versionsPath/$id");
            $hashes = array_map($hash, array_keys($page));
            $sql = 'SELECT ' . self::COLUMNS . ', d.name AS of_file FROM {filecache} d
                JOIN {filecache} f ON f.parent = d.fileid
                WHERE d.storage = ? AND d.path_hash IN ' . $this->database->listOf($hashes);
            foreach ($this->database->rows($sql, [$storage]) as $entry) {
                if (preg_match('/^\d+$/D', $entry->text('name')) === 1) {
                    $versions[$entry->int('of_file')][$entry->int('name')] = $entry;
                }
            }
            return $versions;
        }
        // A home keeps them as PATH.vMTIME.
        $ids = array_flip(array_map(fn (Row $entry): string => $entry->text('name'), $page));
        $twin = $this->find($storage, $root->versionsPath . $root->relative($folder));
        foreach ($twin === null ? [] : $this->pages($twin) as $entries) {
            foreach ($entries as $entry) {
                $isVersion = preg_match('/^(.+)\.v(\d+)$/sD', $entry->text('name'), $parts) === 1
                    && $entry->int('mimetype') !== $this->folderType;
                if ($isVersion && isset($ids[$parts[1]])) {
                    $versions[$ids[$parts[1]]][(int) $parts[2]] = $entry;
                }
            }
        }
        return $versions;
    }

    /**
     * Reports what is on the disk, but unknown to Nextcloud.
     *
     * @param array<int, Row> $known Entries that need no query.
     */
    private function skipUnlisted(Root $root, Row $folder, array $known): void
    {
        $path = $folder->text('path');
        $listing = $this->dataDirectory === null
            ? false
            : @opendir("$this->dataDirectory/$root->storagePath$path");
        $names = array_flip(array_map(fn (Row $entry): string => $entry->text('name'), $known));
        while ($listing !== false && ($name = readdir($listing)) !== false) {
            $isExpected = isset($names[$name]) || $name === '.' || $name === '..'
                || str_ends_with($name, '.part');
            if (!$isExpected && $this->find($folder->int('storage'), "$path/$name") === null) {
                $reason = "It is on the disk, but not in Nextcloud's database. Unless it is newer "
                    . 'than the export, add it with `occ files:scan` or `occ groupfolders:scan`.';
                $this->manifest->skip("{$root->shown($folder)}/$name", $reason);
            }
        }
    }
}
