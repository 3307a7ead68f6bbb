<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** The rules of team folders. Each has a mask, and the bits of it that are allowed. */
final class Rules
{
    /** @var array<int, array<string, array{int, int}>> By file id and principal. */
    private array $known = [];
    /** @var array<int, array<string, array{int, int}>> Those of groups with unknown members. */
    private array $unknown = [];

    public function __construct(Database $database, People $people)
    {
        foreach ($database->rows('SELECT * FROM {group_folders_acl} ORDER BY acl_id') as $row) {
            $subject = [$row->text('mapping_type'), $row->text('mapping_id')];
            $mask = $row->int('mask') & Permissions::ALL;
            $rule = [$mask, $row->int('permissions') & $mask];
            if (($principal = $people->find(...$subject)) !== null) {
                $this->known[$row->int('fileid')][$principal] = $rule;
            } elseif (($group = $people->unknownGroup(...$subject)) !== null) {
                $this->unknown[$row->int('fileid')]["group:$group"] = $rule;
            }
        }
    }

    /**
     * Returns an item's rules. Any member may be in an unknown group, so what is denied to such a
     * group is denied to all of them, and what is allowed to it is allowed to none.
     *
     * @return array<string, array{int, int}>
     */
    public function of(Row $entry, Root $root): array
    {
        $rules = $root->hasRules ? $this->known[$entry->int('fileid')] ?? [] : [];
        foreach ($this->unknownAt($entry, $root) as [$mask, $allowed]) {
            $denied = $mask & ~$allowed;
            foreach ($denied === 0 ? [] : array_keys($root->memberships) as $member) {
                [$ownMask, $ownAllowed] = $rules[$member] ?? [0, 0];
                $rules[$member] = [$ownMask | $denied, $ownAllowed];
            }
        }
        return $rules;
    }

    /** Reports the item's rules for groups with unknown members. */
    public function report(Row $entry, Root $root, Manifest $manifest): void
    {
        foreach ($this->unknownAt($entry, $root) as $group => [$mask, $allowed]) {
            $denied = implode(', ', Permissions::names($mask & ~$allowed));
            $effect = $denied === ''
                ? 'What it allows is left out.'
                : "What it denies ($denied) is denied to all members of the team folder.";
            $id = People::id($group);
            $reason = "The members of the group $id are unknown, and it has a rule here. $effect "
                . 'Replace the rule in Nextcloud, and export again.';
            $manifest->skip($root->shown($entry), $reason);
        }
    }

    /** @return array<string, array{int, int}> */
    private function unknownAt(Row $entry, Root $root): array
    {
        return $root->hasRules ? $this->unknown[$entry->int('fileid')] ?? [] : [];
    }
}
