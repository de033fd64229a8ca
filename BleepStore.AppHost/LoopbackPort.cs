using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace BleepStore.AppHost;

/// <summary>Checks ports before startup. If a port were in use, the health check and dashboard links would reach an unrelated server.</summary>
internal static class LoopbackPort
{
    /// <summary>Parses a port number from 0 to 65535.</summary>
    /// <exception cref="SettingException">The text is not a valid port number.</exception>
    public static int Parse(string text, string setting)
        => ushort.TryParse(text, CultureInfo.InvariantCulture, out var port)
            ? port
            : throw new SettingException($"Invalid value '{text}' for {setting}. Use a port from 0 to 65535.");

    /// <summary>Returns the port if it is available. Port 0 selects a free port.</summary>
    /// <exception cref="SettingException">The port is unavailable.</exception>
    public static int Claim(int port, string setting)
        => Find(port) ?? throw new SettingException(
            $"Port {port} is already in use. Choose another with --{setting} N, or use 0 to select a free port.", SettingException.PortUnavailable);

    /// <summary>Returns the port, or null if it is in use. Port 0 selects a free port.</summary>
    public static int? Find(int port)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            socket.Listen();
            return ((IPEndPoint)socket.LocalEndPoint!).Port;
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.AddressAlreadyInUse)
        {
            return null;
        }
        catch (SocketException e)
        {
            throw new SettingException($"Failed to bind port {port}: {e.Message}", SettingException.PortUnavailable);
        }
    }
}
