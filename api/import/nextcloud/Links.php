<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Writes public links and shares by mail, neither of which may allow more than before. */
final class Links
{
    private const MAIL = 4;
    private const TITLE_BYTES_MAX = 200;

    public function __construct(
        private readonly Database $database,
        private readonly People $people,
        private readonly Manifest $manifest,
    ) {
    }

    public function write(Row $share, string $item, string $path, Access $access): void
    {
        $owner = "user:{$share->text('uid_owner')}";
        $bits = $share->int('permissions') & $access->direct($owner);
        if (!$this->database->isOn('core/shareapi_allow_public_upload', true)) {
            $bits &= ~Permissions::CREATE;
        }
        $hash = People::portableHash($share->text('password'));
        $passwordEnd = $hash === null ? null : $share->time('password_expiration_time');
        $end = min($share->time('expiration') ?? PHP_INT_MAX, $passwordEnd ?? PHP_INT_MAX);
        $downloads = $this->downloadsLeft($share);
        $unknown = $this->people->firstUnknown($this->groupsWithoutLinks());
        $problem = match (true) {
            !$this->allowsLinks($share, $owner) => 'is inactive, because links are switched off.',
            $unknown !== null => "may be inactive: links are switched off for the group $unknown, "
                . 'whose members are unknown. Remove it from that setting, and export again.',
            $share->text('token') === '' => 'has no address.',
            ($bits & (Permissions::READ | Permissions::CREATE)) === 0 => 'allows nothing.',
            $share->int('password_by_talk') !== 0 => 'needs a video call, which ScaiDrive lacks.',
            $share->text('password') !== '' && $hash === null => 'has a password in an old format.',
            $end <= time() => 'has a password that has expired.',
            $downloads !== null && $downloads <= 0 => 'has reached its download limit.',
            default => null,
        };
        if ($problem !== null) {
            $this->manifest->skip($path, "A public link $problem");
            return;
        }
        $kind = match (true) {
            ($bits & Permissions::READ) === 0 => 'upload',
            $share->int('hide_download') !== 0,
            Sharing::downloadSetting($share) === false => 'view',
            default => 'download',
        };
        $changes = Permissions::WRITE | Permissions::CREATE | Permissions::DELETE;
        if ($kind !== 'upload' && ($bits & $changes) !== 0) {
            $this->manifest->skip($path, 'A public link allowed changes. It is read-only now.');
        }
        // A link acts as its creator in ScaiDrive, but outlives a resharer's access in Nextcloud.
        $creator = "user:{$share->text('uid_initiator')}";
        $needed = Permissions::READ | Permissions::SHARE | $bits & Permissions::CREATE;
        if (($access->of($creator) & $needed) !== $needed || $this->people->isDisabled($creator)) {
            $creator = $owner;
        }
        $this->manifest->write('link', [
            'id' => $share->text('id'),
            'item' => $item,
            'creator' => People::id($creator),
            'token' => $share->text('token'),
            'kind' => $kind,
            'password_hash' => $hash,
            'expires_at' => $end === PHP_INT_MAX ? null : Manifest::time($end),
            'name' => $share->textOrNull('label') ?? self::title($share, $path),
            'message' => $share->textOrNull('note'),
            'max_downloads' => $kind === 'download' ? $downloads : null,
            'created_at' => Manifest::time($share->int('stime')),
        ]);
    }

    /** Names a share by mail after its item and recipient. Without a name, the item's is shown. */
    private static function title(Row $share, string $path): ?string
    {
        $name = array_slice(explode('/', $path), -1)[0];
        $title = "$name ({$share->text('share_with')})";
        $fits = strlen($title) <= self::TITLE_BYTES_MAX;
        return $share->int('share_type') === self::MAIL && $fits ? $title : null;
    }

    /** @return array<mixed> */
    private function groupsWithoutLinks(): array
    {
        $setting = $this->database->setting('core/shareapi_allow_links_exclude_groups');
        return Row::decode($setting)->values;
    }

    private function allowsLinks(Row $share, string $owner): bool
    {
        $groups = $this->people->groupIds($owner);
        return $this->database->isOn('core/shareapi_allow_links', true)
            && array_intersect($groups, $this->groupsWithoutLinks()) === []
            && ($share->int('share_type') !== self::MAIL
                || $this->database->isOn('sharebymail/enabled', true));
    }

    private function downloadsLeft(Row $share): ?int
    {
        $sql = 'SELECT * FROM {shares_limits} WHERE id = ?';
        $row = $this->database->first($sql, [$share->text('token')]);
        return $row === null ? null : min($row->int('limit') - $row->int('downloads'), 2 ** 31);
    }
}
