<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Writes the manifest's lines in the order that the format requires. */
final class Manifest
{
    private const LAST_TIME = 253402300799;
    private const JSON = JSON_THROW_ON_ERROR | JSON_UNESCAPED_SLASHES | JSON_UNESCAPED_UNICODE
        | JSON_INVALID_UTF8_SUBSTITUTE;

    /** @var array<string, int> The number of records of each type. */
    private array $counts = [];
    /** @var resource Records that follow the trees. PHP moves them to a private file at 2 MiB. */
    private mixed $deferred;

    public function __construct()
    {
        $this->deferred = fopen('php://temp', 'w+');
    }

    public static function time(?int $seconds): ?string
    {
        return $seconds === null
            ? null
            : gmdate('Y-m-d\TH:i:s\Z', max(0, min($seconds, self::LAST_TIME)));
    }

    /**
     * Leaves out the fields that are null.
     *
     * @param array<string, mixed> $fields
     * @return array<string, mixed>
     */
    public static function present(array $fields): array
    {
        return array_filter($fields, fn (mixed $value): bool => $value !== null);
    }

    /** @param array<string, mixed> $fields */
    public function write(string $type, array $fields): void
    {
        $this->counts[$type] = $this->count($type) + 1;
        $isEarly = in_array($type, ['manifest', 'user', 'group', 'share', 'folder', 'file'], true);
        $line = json_encode(['type' => $type] + self::present($fields), self::JSON) . "\n";
        self::put($isEarly ? STDOUT : $this->deferred, $line);
    }

    /** Reports what stays behind. An item that is `$kept` does not count as deleted. */
    public function skip(string $path, string $reason, ?string $kept = null): void
    {
        $keep = $kept === null ? [] : ['item' => $kept, 'keep' => true];
        $this->write('skipped', ['reason' => $reason, 'path' => $path] + $keep);
    }

    public function count(string $type): int
    {
        return $this->counts[$type] ?? 0;
    }

    public function finish(): void
    {
        rewind($this->deferred);
        while (($line = fgets($this->deferred)) !== false) {
            self::put(STDOUT, $line);
        }
        self::put(STDOUT, '{"type":"end","records":' . array_sum($this->counts) . "}\n");
    }

    /** @param resource $stream */
    private static function put(mixed $stream, string $line): void
    {
        if (@fwrite($stream, $line) !== strlen($line)) {
            throw new \RuntimeException(
                'Cannot write the manifest. Check the free space for it and in '
                . sys_get_temp_dir() . '.'
            );
        }
    }
}
