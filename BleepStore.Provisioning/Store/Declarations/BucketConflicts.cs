using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Finds the setting that a command changes in a declared bucket, and that a restart would change back.</summary>
internal static class BucketConflicts
{
    /// <summary>Returns the bucket whose settings a command changes, or null for any other command.</summary>
    public static string? FindBucketName(object command) =>
        command switch
        {
            SetBucketConfiguration change => change.Bucket,
            SetBucketReplication change => change.Bucket,
            SetBucketVersioning change => change.Bucket,
            SetObjectLockConfiguration change => change.Bucket,
            SetImportedSettings change => change.Expected.Name,
            _ => null,
        };

    /// <summary>Returns the setting's name in the file, or null if a restart would keep the command's result.</summary>
    public static string? FindSetting(DeclaredBucket declared, BucketRecord before, object command, string rootId)
    {
        var isOwn = before.OwnerId == rootId;
        if (command is SetBucketReplication { Plan: var rules })
        {
            var isDeclared = isOwn && (declared.Replication is not null || declared.RemovesReplication);
            var isKept =
                rules?.Document == declared.Replication?.Document
                || rules?.Document == ReplicationPlan.Of(before)?.Document;
            return isDeclared && !isKept ? "replication" : null;
        }

        var after = Preview(before, command);
        var restarted = declared.Settings.ApplyTo(after);
        (string Setting, bool IsUndone)[] settings =
        [
            (declared.PublicRead == true ? "public_read" : "policy", UndoesPolicy(declared, before, after, rootId)),
            ("versioning", Undoes(bucket => bucket.Versioning)),
            ("object_lock", Undoes(bucket => bucket.ObjectLockEnabled)),
            ("default_retention", Undoes(bucket => bucket.DefaultRetention)),
            .. declared
                .Settings.Configurations.Keys.Where(name => name != BucketAccess.PolicyName)
                .Select(name =>
                    (BucketValues.SettingOf(name), Undoes(bucket => bucket.Configurations.GetValueOrDefault(name)))
                ),
        ];

        // A restart applies only the quota to another account's bucket.
        return Array
            .Find(settings, each => each.IsUndone && (isOwn || each.Setting == BucketQuota.Configuration))
            .Setting;

        bool Undoes(Func<BucketRecord, object?> read) =>
            !Equals(read(after), read(before)) && !Equals(read(after), read(restarted));
    }

    private static bool UndoesPolicy(DeclaredBucket declared, BucketRecord before, BucketRecord after, string rootId)
    {
        var policy = PolicyOf(after);
        if (PolicyText.AreSame(policy, PolicyOf(before)))
        {
            return false;
        }

        if (!declared.Settings.Configurations.TryGetValue(BucketAccess.PolicyName, out var wanted))
        {
            return declared.PublicRead == false && BucketValues.HasPublicRead(after);
        }

        return !PolicyText.AreSame(
            policy,
            wanted is null ? null : Declaration.Expand(wanted, AccountNumber.Of(rootId))
        );
    }

    private static string? PolicyOf(BucketRecord bucket) =>
        bucket.Configurations.GetValueOrDefault(BucketAccess.PolicyName) is { } text
            ? PrincipalBinding.WithoutIds(text)
            : null;

    private static BucketRecord Preview(BucketRecord bucket, object command) =>
        command switch
        {
            SetBucketConfiguration { Document: { } document } change => bucket with
            {
                Configurations = bucket.Configurations.SetItem(change.Name, document),
            },
            SetBucketConfiguration change => bucket with { Configurations = bucket.Configurations.Remove(change.Name) },
            SetBucketVersioning change => bucket with
            {
                Versioning = change.IsEnabled ? VersioningState.Enabled : VersioningState.Suspended,
            },
            SetObjectLockConfiguration change => bucket with
            {
                ObjectLockEnabled = true,
                DefaultRetention = change.DefaultRetention,
            },
            SetImportedSettings change => change.Changed,
            _ => bucket,
        };
}
