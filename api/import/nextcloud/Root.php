<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** A user's home or a team folder, which becomes a share in ScaiDrive. */
final class Root
{
    /** @var array<string, int> The permissions of a team folder's groups and teams. */
    public array $memberships = [];
    /** @var array<string, int> What the owner or each member may do before rules apply. */
    public array $users = [];
    /** @var array<string, true> The users who may change the rules. */
    public array $managers = [];
    /** @var list<string> The LDAP groups among the managers, whose right follows the directory. */
    public array $managingGroups = [];
    public bool $hasRules = false;
    public bool $deniesByDefault = false;

    /**
     * @param Row $entry The top folder's row in the file cache.
     * @param string $storagePath The prefix that makes its paths relative to the data directory.
     * @param string $versionsPath The folder of the same storage that holds earlier versions.
     */
    public function __construct(
        public readonly string $id,
        public readonly string $name,
        public readonly ?string $owner,
        public readonly Row $entry,
        public readonly string $storagePath,
        public readonly string $versionsPath,
    ) {
    }

    /** Returns an entry's path below the top folder: empty, or with a leading slash. */
    public function relative(Row $entry): string
    {
        return substr($entry->text('path'), strlen($this->entry->text('path')));
    }

    /** Returns an entry's path for the report. */
    public function shown(Row $entry): string
    {
        return $this->name . $this->relative($entry);
    }

    /** Returns an entry's id in the manifest. */
    public function itemId(Row $entry): string
    {
        return $this->relative($entry) === '' ? $this->id : $entry->text('fileid');
    }
}
