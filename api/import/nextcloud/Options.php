<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** The command line. */
final class Options
{
    public const USAGE = <<<'TEXT'
        Writes a Nextcloud installation as a manifest for `scaidrive import run`.

        Usage: php nextcloud-export.php [OPTIONS] NEXTCLOUD_DIRECTORY > company.jsonl

          --webdav URL        Read content from this Nextcloud address, not from the data directory
          --credentials FILE  With --webdav: the importer's file of LOGIN:APP-PASSWORD lines
          --logins            Print the logins that this file needs, instead of a manifest
          --allow-downloads   Carry shares that forbid downloads as shares that allow them
          --untested-version  Export a version of Nextcloud that this script does not know

        The manifest holds password hashes and the addresses of public links. Keep it private.

        TEXT;
    private const SWITCHES = ['--help', '--logins', '--allow-downloads', '--untested-version'];

    public readonly string $directory;
    public readonly ?string $webdav;
    public readonly ?string $credentials;
    /** @var list<string> */
    private array $switches = [];

    /** @param list<string> $arguments */
    public function __construct(array $arguments)
    {
        $values = ['--webdav' => null, '--credentials' => null];
        $directories = [];
        while (($argument = array_shift($arguments)) !== null) {
            if (array_key_exists($argument, $values)) {
                $values[$argument] = array_shift($arguments)
                    ?? throw new \InvalidArgumentException("$argument needs a value.");
            } elseif (in_array($argument, self::SWITCHES, true)) {
                $this->switches[] = $argument;
            } elseif (str_starts_with($argument, '-')) {
                throw new \InvalidArgumentException("There is no option $argument.");
            } else {
                $directories[] = $argument;
            }
        }
        if (count($directories) !== 1 && !$this->has('--help')) {
            throw new \InvalidArgumentException('Name the one directory that holds Nextcloud.');
        }
        $this->directory = $directories[0] ?? '';
        $this->webdav = $values['--webdav'];
        $this->credentials = $values['--credentials'];
        if (($this->webdav === null) !== ($this->credentials === null)) {
            throw new \InvalidArgumentException('Give --webdav and --credentials together.');
        }
        if ($this->webdav !== null && preg_match('~^https?://[^/]~', $this->webdav) !== 1) {
            throw new \InvalidArgumentException('--webdav needs an https:// or http:// address.');
        }
        if ($this->credentials !== null && !str_starts_with($this->credentials, '/')) {
            throw new \InvalidArgumentException('--credentials needs an absolute path.');
        }
    }

    public function has(string $switch): bool
    {
        return in_array($switch, $this->switches, true);
    }
}
