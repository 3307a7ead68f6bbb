<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** The authors, tags, comments and favourites of one page of items. */
final class Annotations
{
    private const FAVORITE = '_$!<Favorite>!$_';

    /** @var array<string, array<int, list<Row>>> Rows by kind and file id. */
    private array $rows = [];
    /** @var array<string, array<int, array<int, string>>> JSON by table, file id and time. */
    private array $metadata = [];

    public function __construct(
        private readonly Database $database,
        private readonly People $people,
        private readonly Manifest $manifest,
    ) {
    }

    /** @param non-empty-list<int> $fileIds */
    public function load(array $fileIds): void
    {
        $numbers = $this->database->listOf($fileIds);
        $strings = $this->database->listOf(array_map(strval(...), $fileIds));
        $queries = [
            'tags' => "SELECT m.objectid AS item, t.name, t.visibility
                FROM {systemtag_object_mapping} m JOIN {systemtag} t ON t.id = m.systemtagid
                WHERE m.objecttype = 'files' AND m.objectid IN $strings ORDER BY t.id",
            'categories' => "SELECT o.objid AS item, c.uid, c.category
                FROM {vcategory_to_object} o JOIN {vcategory} c ON c.id = o.categoryid
                WHERE o.type = 'files' AND o.objid IN $numbers ORDER BY c.id",
            'comments' => "SELECT c.*, c.object_id AS item FROM {comments} c
                WHERE object_type = 'files' AND verb = 'comment' AND object_id IN $strings
                ORDER BY id",
        ];
        $this->rows = $this->metadata = [];
        foreach ($queries as $kind => $sql) {
            foreach ($this->database->rows($sql) as $row) {
                $this->rows[$kind][$row->int('item')][] = $row;
            }
        }
        foreach (['files_versions', 'group_folders_versions'] as $table) {
            $sql = 'SELECT * FROM {' . $table . "} WHERE file_id IN $numbers";
            foreach ($this->database->rows($sql) as $row) {
                $this->metadata[$table][$row->int('file_id')][$row->int('timestamp')]
                    = $row->text('metadata');
            }
        }
    }

    /** Returns the author of the version with this time, and reports the version's label. */
    public function author(Root $root, Row $file, int $time): ?string
    {
        $table = $root->owner === null ? 'group_folders_versions' : 'files_versions';
        $metadata = Row::decode($this->metadata[$table][$file->int('fileid')][$time] ?? '');
        if ($metadata->text('label') !== '') {
            $reason = "A version loses its name \"{$metadata->text('label')}\".";
            $this->manifest->skip($root->shown($file), $reason);
        }
        return $this->userId($metadata->text('author'));
    }

    /** @return list<string> The tags that every reader may see. The others are reported. */
    public function tags(Root $root, Row $entry): array
    {
        $tags = [];
        foreach ($this->rows['tags'][$entry->int('fileid')] ?? [] as $tag) {
            if ($tag->int('visibility') === 1) {
                $tags[] = $tag->text('name');
            } else {
                $reason = "The tag \"{$tag->text('name')}\" is visible only to administrators.";
                $this->manifest->skip($root->shown($entry), $reason);
            }
        }
        return $tags;
    }

    /** Writes an item's favourites and comments. */
    public function write(Row $entry, Access $access): void
    {
        $item = $access->root->itemId($entry);
        foreach ($this->rows['categories'][$entry->int('fileid')] ?? [] as $row) {
            $user = $row->text('uid');
            if ($row->text('category') !== self::FAVORITE) {
                $reason = "The tag \"{$row->text('category')}\" is visible only to $user.";
                $this->manifest->skip($access->root->shown($entry), $reason);
            } elseif (($access->of("user:$user") & Permissions::READ) !== 0) {
                $this->manifest->write('favorite', ['item' => $item, 'user' => $user]);
            }
        }
        $written = [];
        foreach ($this->rows['comments'][$entry->int('fileid')] ?? [] as $row) {
            if (($row->time('expire_date') ?? PHP_INT_MAX) <= time()) {
                continue;
            }
            $actor = $row->text('actor_id');
            $author = $row->text('actor_type') === 'users' ? $this->userId($actor) : null;
            $name = $row->text('actor_type') === 'deleted_users' ? 'Deleted user' : $actor;
            $parent = $row->int('parent_id');
            $this->manifest->write('comment', [
                'id' => $row->text('id'),
                'item' => $item,
                'author' => $author,
                'author_name' => $author === null
                    ? $name
                    : $this->people->displayName("user:$author"),
                'text' => $row->text('message'),
                'created_at' => Manifest::time($row->time('creation_timestamp') ?? 0),
                'reply_to' => isset($written[$parent]) ? "$parent" : null,
                'mentions' => $this->mentions($row->text('message')) ?: null,
            ]);
            $written[$row->int('id')] = true;
        }
    }

    /** @return list<string> The users that a comment names as `@bob` or `@"Dan Doe"`. */
    private function mentions(string $text): array
    {
        preg_match_all('/(?<!\S)@(?|"([^"]+)"|([\w@.\'-]+))/', $text, $found);
        $users = array_map($this->userId(...), $found[1]);
        return array_values(array_unique(array_filter($users, is_string(...))));
    }

    private function userId(string $id): ?string
    {
        return $this->people->find('user', $id) === null ? null : $id;
    }
}
