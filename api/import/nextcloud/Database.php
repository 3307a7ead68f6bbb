<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** One read-only snapshot of Nextcloud's database. In SQL, `{share}` names a prefixed table. */
final class Database
{
    private readonly \PDO $pdo;
    private readonly string $prefix;
    /** @var array<string, bool> For each table, whether it has rows, once that is known. */
    private array $filled = [];
    /** @var list<string> */
    private readonly array $tables;
    private readonly Row $settings;

    public function __construct(Installation $installation)
    {
        $this->prefix = $installation->config->text('dbtableprefix', 'oc_');
        $type = $installation->config->text('dbtype', 'sqlite');
        $driver = $type === 'sqlite3' ? 'sqlite' : $type;
        [$begin, $listTables] = match ($driver) {
            'sqlite' => [['BEGIN'], 'SELECT name FROM sqlite_master'],
            'pgsql' => [
                ['BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY'],
                'SELECT relname FROM pg_class WHERE pg_table_is_visible(oid)',
            ],
            'mysql' => [
                [
                    'SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ',
                    'START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY',
                ],
                'SHOW TABLES',
            ],
            default => throw new \RuntimeException(
                "The database type $type is not supported. Use `occ db:convert-type` first."
            ),
        };
        $this->pdo = self::connect($driver, $installation);
        array_map($this->pdo->exec(...), $begin);
        $this->tables = $this->pdo->query($listTables)->fetchAll(\PDO::FETCH_COLUMN);
        // Without these, a manifest would claim that everything was deleted.
        foreach (['users', 'storages', 'filecache', 'share', 'appconfig'] as $table) {
            if (!in_array($this->prefix . $table, $this->tables, true)) {
                throw new \RuntimeException(
                    "The database has no table $this->prefix$table. "
                    . 'Check dbname and dbtableprefix in config.php.'
                );
            }
        }
        $settings = [];
        foreach ($this->all('appconfig') as $row) {
            $name = "{$row->text('appid')}/{$row->text('configkey')}";
            $settings[$name] = $row->text('configvalue');
        }
        $this->settings = new Row($settings);
    }

    /** Returns an app's setting, which is named `APP/KEY`. */
    public function setting(string $name, string $default = ''): string
    {
        return $this->settings->text($name, $default);
    }

    /** Nextcloud writes a switch in several ways, depending on the setting and its age. */
    public function isOn(string $name, bool $default): bool
    {
        $value = $this->setting($name);
        return $value === '' ? $default : !in_array($value, ['no', 'false', '0', 'off'], true);
    }

    /**
     * Runs a query. Its result is empty if it names the table of an app that is not installed.
     *
     * @param list<int|string> $parameters
     * @return \Generator<int, Row>
     */
    public function rows(string $sql, array $parameters = []): \Generator
    {
        preg_match_all('/\{(\w+)}/', $sql, $names);
        foreach ($names[1] as $table) {
            if (!$this->hasRows($table)) {
                return;
            }
            $sql = str_replace('{' . $table . '}', $this->prefix . $table, $sql);
        }
        $statement = $this->pdo->prepare($sql);
        foreach ($parameters as $index => $value) {
            $type = is_int($value) ? \PDO::PARAM_INT : \PDO::PARAM_STR;
            $statement->bindValue($index + 1, $value, $type);
        }
        $statement->execute();
        while (is_array($values = $statement->fetch(\PDO::FETCH_ASSOC))) {
            yield new Row($values);
        }
    }

    /** @param list<int|string> $parameters */
    public function first(string $sql, array $parameters = []): ?Row
    {
        return $this->rows("$sql LIMIT 1", $parameters)->current();
    }

    /** Returns an item's row in the file cache. */
    public function entry(int $fileId): ?Row
    {
        return $this->first('SELECT * FROM {filecache} WHERE fileid = ?', [$fileId]);
    }

    /** @return \Generator<int, Row> */
    public function all(string $table): \Generator
    {
        return $this->rows('SELECT * FROM {' . $table . '}');
    }

    /**
     * Returns a list for `IN`.
     *
     * @param non-empty-list<int|string> $values
     */
    public function listOf(array $values): string
    {
        $quote = fn (int|string $value): string
            => is_int($value) ? (string) $value : $this->pdo->quote($value);
        return '(' . implode(',', array_map($quote, $values)) . ')';
    }

    public function hasRows(string $table): bool
    {
        $name = $this->prefix . $table;
        return $this->filled[$table] ??= in_array($name, $this->tables, true)
            && $this->pdo->query("SELECT 1 FROM $name LIMIT 1")->fetchAll() !== [];
    }

    private static function connect(string $driver, Installation $installation): \PDO
    {
        if (!extension_loaded("pdo_$driver")) {
            throw new \RuntimeException(
                "This PHP lacks the extension pdo_$driver. Use the PHP that runs Nextcloud's occ."
            );
        }
        $config = $installation->config;
        $name = $config->text('dbname', 'owncloud');
        // `dbhost` may end in a port or in the path of a socket.
        preg_match('/^(.*?)(?::([^:\]]+))?$/', $config->text('dbhost'), $parts);
        $suffix = $parts[2] ?? $config->text('dbport');
        $socket = str_starts_with($suffix, '/') ? $suffix : null;
        $port = $socket === null ? $suffix : '';
        $fields = ['host' => $parts[1], 'port' => $port, 'dbname' => $name];
        if ($driver === 'pgsql') {
            $fields['host'] = trim($socket ?? $parts[1], '[]');
            $fields['client_encoding'] = 'UTF8';
            foreach (['mode', 'cert', 'rootcert', 'key', 'crl'] as $key) {
                $fields["ssl$key"] = $config->nested('pgsql_ssl')->text($key);
            }
        } else {
            $fields += ['unix_socket' => $socket ?? '', 'charset' => 'utf8mb4'];
        }
        $source = '';
        foreach (array_diff($fields, ['']) as $key => $value) {
            $source .= "$key=$value;";
        }
        if ($driver === 'sqlite') {
            $path = str_replace('%2F', '/', rawurlencode("$installation->dataDirectory/$name.db"));
            $source = "file:$path?mode=ro";
        }
        $options = [\PDO::ATTR_ERRMODE => \PDO::ERRMODE_EXCEPTION];
        $options += $config->nested('dbdriveroptions')->values;
        try {
            $password = $config->textOrNull('dbpassword');
            return new \PDO("$driver:$source", $config->textOrNull('dbuser'), $password, $options);
        } catch (\PDOException $error) {
            throw new \RuntimeException(
                "Cannot open the database $name: {$error->getMessage()}. "
                . 'Run this script where `occ status` works, and as the same user.'
            );
        }
    }
}
