<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

// A web server must never run this, because the manifest holds password hashes.
exit(PHP_SAPI === 'cli' ? Export::main(array_slice($_SERVER['argv'], 1)) : 1);
