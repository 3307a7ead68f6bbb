<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Typed access to a database row or to the configuration. What is absent is empty or zero. */
final class Row
{
    /** @param array<mixed> $values */
    public function __construct(public readonly array $values)
    {
    }

    /** Reads a JSON object. Anything else gives an empty row. */
    public static function decode(string $json): self
    {
        $values = json_decode($json, true);
        return new self(is_array($values) ? $values : []);
    }

    public function text(string $name, string $default = ''): string
    {
        $value = $this->values[$name] ?? null;
        return is_scalar($value) ? (string) $value : $default;
    }

    public function textOrNull(string $name): ?string
    {
        return $this->text($name) === '' ? null : $this->text($name);
    }

    public function int(string $name): int
    {
        return (int) $this->text($name);
    }

    public function nested(string $name): self
    {
        $values = $this->values[$name] ?? null;
        return new self(is_array($values) ? $values : []);
    }

    /** Reads a date and time. Nextcloud stores them in UTC, without a zone. */
    public function time(string $name): ?int
    {
        $text = $this->textOrNull($name);
        // A date that cannot be read counts as past, so it cannot extend a share.
        return $text === null ? null : (int) strtotime("$text UTC");
    }
}
