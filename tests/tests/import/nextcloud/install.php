<?php

/*
 * Creates the database and files of a Nextcloud installation, with the columns that matter.
 *
 * Usage: php install.php DIRECTORY DBTYPE DBHOST SCENARIO [ARGUMENT]
 *
 * `company` is a small company, and `later` is the same after a day's work. `rules SEED` adds
 * random rules and shares, and `hidden SEED` also hides all groups but the first. `apps` adds other
 * apps' groups and guests, `many COUNT` adds files, and `described FILE` adds a team folder.
 * `office` is another installation, with all columns. In `office expired`, a share has ended.
 */

declare(strict_types=1);

[, $root, $type, $host, $scenario] = $argv;
$argument = $argv[5] ?? '';
$data = "$root/data";
$isLater = $scenario === 'later';
/** @var array<string, list<array<string, mixed>>> */
$tables = ['appconfig' => [['appid' => 'core', 'configkey' => 'vendor', 'configvalue' => 'x']]];
/** @var array<string, array<string, string>> Column types that the values do not reveal. */
$types = [
    'share' => ['expiration' => 'timestamp', 'attributes' => 'json', 'parent' => 'bigint'],
    'files_versions' => ['metadata' => 'json'],
    'comments' => ['creation_timestamp' => 'timestamp'],
];

function add(string $table, mixed ...$row): void
{
    $GLOBALS['tables'][$table][] = $row;
}

function store(string $path, ?string $content): void
{
    $path = "{$GLOBALS['data']}/$path";
    is_dir($folder = $content === null ? $path : dirname($path)) || mkdir($folder, 0700, true);
    $content === null || file_put_contents($path, $content);
}

function hashed(string $password): string
{
    return '3|' . password_hash($password, PASSWORD_ARGON2ID, ['memory_cost' => 64]);
}

/** Adds an item and its parents, unless they exist. `$was` is its path before a move. */
function item(int $storage, string $path, ?string $content = null, mixed ...$more): int
{
    static $ids = [];
    if (isset($ids[$storage][$path])) {
        return $ids[$storage][$path];
    }
    $slash = strrpos($path, '/');
    $parent = $path === '' ? -1 : item($storage, substr($path, 0, (int) $slash));
    $id = hexdec(substr(md5("$storage " . ($more['was'] ?? $path)), 0, 12));
    add(
        'filecache',
        fileid: $id,
        storage: $storage,
        path: $path,
        path_hash: md5($path),
        parent: $parent,
        name: $slash === false ? $path : substr($path, $slash + 1),
        mimetype: $content === null ? 2 : 3,
        size: strlen($content ?? ''),
        mtime: $more['time'] ?? 1700000000,
        etag: md5($content ?? ''),
        encrypted: $more['encrypted'] ?? 0,
        unencrypted_size: 0,
    );
    isset($more['unstored']) || store($GLOBALS['folders'][$storage] . $path, $content);
    return $ids[$storage][$path] = $id;
}

function share(int $id, int $kind, ?string $with, int $item, int $bits, mixed ...$more): void
{
    $row = ['id' => $id, 'share_type' => $kind, 'share_with' => $with, 'file_source' => $item];
    add('share', ...$more + $row + [
        'permissions' => $bits,
        'item_type' => 'file',
        'uid_owner' => 'ann',
        'uid_initiator' => $more['uid_owner'] ?? 'ann',
        'accepted' => $kind === 1 ? 0 : 1,
        'stime' => 1700000000,
    ]);
}

/** @param array<string, int> $members The permissions of each member who has seen the share. */
function groupShare(int $id, string $group, int $item, int $bits, array $members): void
{
    share($id, 1, $group, $item, $bits);
    foreach (array_keys($members) as $index => $user) {
        share($id * 100 + $index, 2, "$user", $item, $members[$user], parent: $id);
    }
}

function rule(int $item, string $kind, string $principal, int $allow, int $deny): void
{
    static $id = 0;
    $row = ['fileid' => $item, 'mask' => $allow | $deny, 'permissions' => $allow];
    add('group_folders_acl', ...$row, acl_id: ++$id, mapping_type: $kind, mapping_id: $principal);
}

require __DIR__ . ($scenario === 'office' ? '/office.php' : '/company.php');

$socket = $type === 'mysql' ? explode(':', $host)[1] : $host;
$pdo = new PDO(match ($type) {
    'sqlite3' => "sqlite:$data/cloud.db",
    'pgsql' => "pgsql:host=$socket;dbname=postgres",
    'mysql' => "mysql:unix_socket=$socket;charset=utf8mb4",
}, 'cloud');
$name = $type === 'pgsql' ? 'postgres' : 'cloud';
if ($type === 'mysql') {
    $pdo->exec('CREATE DATABASE IF NOT EXISTS cloud CHARACTER SET utf8mb4 COLLATE utf8mb4_bin');
    $pdo->exec("USE cloud; SET sql_mode = 'ANSI_QUOTES,STRICT_ALL_TABLES'");
}
foreach ($tables as $table => $rows) {
    $columns = $types[$table] ?? [];
    foreach ($rows as $row) {
        $columns += array_map(fn (mixed $cell): string => is_int($cell) ? 'bigint' : 'text', $row);
    }
    $definitions = [];
    foreach ($columns as $column => $kind) {
        $definitions[] = "\"$column\" " . match (true) {
            $kind === 'timestamp' && $type !== 'pgsql' => 'datetime',
            $kind === 'json' && $type === 'sqlite3' => 'text',
            default => $kind,
        };
    }
    $pdo->exec("DROP TABLE IF EXISTS nc_$table");
    $pdo->exec("CREATE TABLE nc_$table (" . implode(', ', $definitions) . ')');
    $marks = implode(', ', array_fill(0, count($columns), '?'));
    $insert = $pdo->prepare("INSERT INTO nc_$table VALUES ($marks)");
    $pdo->beginTransaction();
    foreach ($rows as $row) {
        $insert->execute(array_map(fn (string $column): mixed => match (true) {
            !isset($row[$column]) => null,
            is_array($row[$column]) => json_encode($row[$column]),
            is_bool($row[$column]) => (int) $row[$column],
            default => $row[$column],
        }, array_keys($columns)));
    }
    $pdo->commit();
}
if ($type === 'sqlite3') {
    $pdo->exec('CREATE INDEX by_parent ON nc_filecache (parent, name)');
    $pdo->exec('CREATE INDEX by_path ON nc_filecache (storage, path_hash)');
}

is_dir("$root/config") || mkdir("$root/config");
$config = ['instanceid' => 'oc1', 'version' => '33.0.2.2', 'dbtableprefix' => 'nc_'];
$config += ['dbtype' => $type, 'dbhost' => $host, 'dbname' => 'replaced', 'dbuser' => 'cloud'];
file_put_contents("$root/config/config.php", '<?php $CONFIG = ' . var_export($config, true) . ';');
file_put_contents(
    "$root/config/more.config.php",
    "<?php \$CONFIG = ['dbname' => '$name', 'datadirectory' => OC::\$SERVERROOT . '/data']; ?>\n\n",
);
file_put_contents(
    "$root/version.php",
    '<?php $OC_Version = [33, 0, 2, 2]; $OC_VersionString = "33.0.2"; $vendor = "nextcloud";',
);
