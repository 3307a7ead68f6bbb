<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Nextcloud's permission bits, and one more for the right to change rules. */
final class Permissions
{
    public const READ = 1;
    public const WRITE = 2;
    public const CREATE = 4;
    public const DELETE = 8;
    public const SHARE = 16;
    public const ALL = 31;
    public const MANAGE = 32;
    private const NAMES = ['read', 'write', 'create', 'delete', 'share', 'manage'];

    /** @return list<string> */
    public static function names(int $bits): array
    {
        $isSet = fn (int $index): bool => ($bits >> $index & 1) === 1;
        return array_values(array_filter(self::NAMES, $isSet, ARRAY_FILTER_USE_KEY));
    }

    public static function canShare(int $bits): bool
    {
        return ($bits & self::READ) !== 0 && ($bits & self::SHARE) !== 0;
    }
}
