namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Damages the files of a backup target.</summary>
internal static class BackupDamage
{
    /// <summary>The folders whose files are stored twice.</summary>
    public static readonly string[] MirroredFolders = ["metadata", "snapshots", "copies"];

    public static string[] List(World world, params string[] folders) =>
        [
            .. folders
                .Select(folder => Path.Join(world.Store.Settings.BackupTarget, folder))
                .Where(Directory.Exists)
                .SelectMany(folder => Directory.GetFiles(folder, "*", SearchOption.AllDirectories))
                .Where(file => Path.GetExtension(file) != ".key")
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Flips a bit of a file, truncates it or removes it. Returns its former content.</summary>
    public static byte[] Apply(World world, string path)
    {
        var content = File.ReadAllBytes(path);
        var position = world.Random.Next(content.Length / 2);
        var kind = world.Pick("flip", "truncate", "remove");
        world.Note($"damage: {kind} {path} at {position}");
        byte[] damaged = [.. content];
        damaged[position] ^= 1;
        File.Delete(path);
        if (kind != "remove")
        {
            File.WriteAllBytes(path, kind == "flip" ? damaged : content[..position]);
        }

        return content;
    }
}
