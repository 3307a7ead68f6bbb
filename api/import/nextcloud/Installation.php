<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Nextcloud's version and configuration, which are the only PHP files that the export loads. */
final class Installation
{
    private const FIRST_MAJOR_VERSION = 28;
    private const LAST_MAJOR_VERSION = 35;

    /** The configuration of Nextcloud's container image reads this as `OC::$SERVERROOT`. */
    public static string $SERVERROOT = '';

    public readonly Row $config;
    public readonly string $dataDirectory;

    public function __construct(Options $options)
    {
        $root = realpath($options->directory) ?: $options->directory;
        self::$SERVERROOT = $root;
        class_alias(self::class, 'OC');
        $release = self::load("$root/version.php");
        $folder = rtrim(getenv('NEXTCLOUD_CONFIG_DIR') ?: "$root/config", '/');
        $extras = glob("$folder/*.config.php") ?: [];
        natsort($extras);
        $config = [];
        foreach (["$folder/config.php", ...$extras] as $file) {
            $config = array_merge($config, self::load($file)->nested('CONFIG')->values);
        }
        foreach (getenv() as $name => $value) {
            if (str_starts_with((string) $name, 'NC_')) {
                $config[substr($name, 3)] = $value;
            }
        }
        $this->config = new Row($config);
        $this->dataDirectory = rtrim($this->config->text('datadirectory', "$root/data"), '/');
        $this->checkVersion($release, $options->has('--untested-version'));
    }

    public function hasObjectStore(): bool
    {
        return $this->config->nested('objectstore')->values !== []
            || $this->config->nested('objectstore_multibucket')->values !== [];
    }

    /** Returns the variables that a PHP file sets. */
    private static function load(string $file): Row
    {
        if (!is_file($file) || !is_readable($file)) {
            throw new \RuntimeException(
                "Cannot read $file. Name the directory that holds Nextcloud's occ, "
                . 'and run this script as the user of the web server.'
            );
        }
        // Text outside the file's PHP tags must not reach the manifest.
        ob_start();
        try {
            @include $file;
        } finally {
            ob_end_clean();
        }
        return new Row(get_defined_vars());
    }

    private function checkVersion(Row $release, bool $allowsUntested): void
    {
        $major = $release->nested('OC_Version')->int('0');
        $name = ucfirst($release->text('vendor', 'version')) . ' '
            . $release->text('OC_VersionString', 'unknown');
        [$first, $last] = [self::FIRST_MAJOR_VERSION, self::LAST_MAJOR_VERSION];
        $isKnown = $major >= $first && $major <= $last && $release->text('vendor') === 'nextcloud';
        if (!$allowsUntested && !$isKnown) {
            throw new \RuntimeException(
                "This is $name, and the exporter knows Nextcloud $first to $last. Other versions "
                . 'may store permissions differently. Upgrade an older Nextcloud, or add '
                . '--untested-version and check who has access after the import.'
            );
        }
        if ($this->config->text('instanceid') === '' || $this->config->text('version') === '') {
            throw new \RuntimeException("$name is not set up: config.php lacks its id or version.");
        }
        if ($this->config->int('version') !== $major) {
            throw new \RuntimeException(
                "The code is $name, but the database has version {$this->config->text('version')}. "
                . 'Finish the upgrade with `occ upgrade`, then export again.'
            );
        }
    }
}
