<?php

declare(strict_types=1);

namespace ScaiDrive\Nextcloud;

/** Computes what each user may do with one item, as Nextcloud and its Team folders app do. */
final class Access
{
    /** @var list<array<string, array{int, int}>> By level from the top: masks and allowed bits. */
    private array $rules = [];
    /** @var list<array{string, string, int}> The sharer, recipient and bits of shares above. */
    private array $received = [];
    /** @var array<string, true> Members who cannot reach the item, as a folder above is closed. */
    private array $cutOff = [];
    /** @var array<string, int>|null */
    private ?array $users = null;

    public function __construct(
        public readonly Root $root,
        private readonly People $people,
        private readonly bool $inheritsPerPrincipal,
    ) {
    }

    /**
     * Returns the access to the top folder, or to an item below this one.
     *
     * @param array<string, array{int, int}> $rules
     */
    public function withRules(array $rules): self
    {
        $below = clone $this;
        $below->rules[] = $rules;
        $below->users = null;
        if ($this->root->hasRules && $this->rules !== []) {
            // No rule opens anything below a folder that the user may not read.
            foreach (array_keys($this->root->users) as $user) {
                if ($this->ofSharer($user) === 0) {
                    $below->cutOff[$user] = true;
                }
            }
            $isOpen = fn (array $share): bool => Permissions::canShare($this->ofSharer($share[0]));
            $below->received = array_values(array_filter($this->received, $isOpen));
        }
        return $below;
    }

    /** @param list<array{string, string, int}> $received */
    public function withShares(array $received): self
    {
        $below = clone $this;
        $below->received = [...$this->received, ...$received];
        $below->users = null;
        return $below;
    }

    /** @return array<string, int> The permissions of each user who has any. */
    public function users(): array
    {
        if ($this->users !== null) {
            return $this->users;
        }
        $users = $limits = [];
        foreach (array_keys($this->root->users) as $user) {
            $users[$user] = $this->direct($user);
        }
        // A share reaches only as far as its sharer may read and share.
        foreach ($this->received as [$sharer, $user, $bits]) {
            if (Permissions::canShare($limits[$sharer] ??= $this->ofSharer($sharer))) {
                $users[$user] = ($users[$user] ?? 0) | $bits & $limits[$sharer];
            }
        }
        return $this->users = array_filter($users);
    }

    public function of(string $user): int
    {
        return $this->users()[$user] ?? 0;
    }

    /** Returns what a user may do as the owner or as a member, without shares. */
    public function direct(string $user): int
    {
        return isset($this->cutOff[$user]) ? 0 : $this->ofSharer($user);
    }

    /** Returns the limit of a user's shares, for which folders above the item do not matter. */
    public function ofSharer(string $user): int
    {
        $bits = $this->root->users[$user] ?? 0;
        if (!$this->root->hasRules) {
            return $bits;
        }
        $isManager = isset($this->root->managers[$user]);
        $applies = fn (string $principal): bool => $this->people->includes($principal, $user);
        $bits &= $this->applyRules($applies, $isManager);
        if (($bits & Permissions::READ) === 0) {
            return 0;
        }
        return $isManager ? $bits | Permissions::MANAGE : $bits;
    }

    /** Returns what the rules allow a user who is in this group and in no other. */
    public function ofGroupAlone(string $group): int
    {
        return $this->applyRules(fn (string $principal): bool => $principal === $group, false);
    }

    /** @param callable(string): bool $applies */
    private function applyRules(callable $applies, bool $isManager): int
    {
        $levels = [];
        foreach ($this->rules as $rules) {
            $levels[] = array_filter($rules, $applies, ARRAY_FILTER_USE_KEY);
        }
        if ($this->inheritsPerPrincipal) {
            // Each principal's rules are first folded from the top down, and then form one level.
            $folded = [];
            foreach ($levels as $rules) {
                foreach ($rules as $principal => [$mask, $allowed]) {
                    [$maskAbove, $allowedAbove] = $folded[$principal] ?? [0, 0];
                    $folded[$principal] = [$maskAbove | $mask, $allowedAbove & ~$mask | $allowed];
                }
            }
            $levels = [$folded];
        }
        $bits = Permissions::ALL;
        if ($this->root->deniesByDefault) {
            $bits = $isManager ? Permissions::READ : 0;
        }
        // The nearest level wins. Within a level, one allow beats every deny.
        foreach ($levels as $rules) {
            foreach ($rules as [$mask]) {
                $bits &= ~$mask;
            }
            foreach ($rules as [, $allowed]) {
                $bits |= $allowed;
            }
        }
        return $bits;
    }
}
